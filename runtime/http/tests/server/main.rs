//! What clients see of the server. `tests/services/calls.py` does the same with real members, and with TLS.

#![allow(clippy::unwrap_used)]

mod mock;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use mock::{Service, prefixed, settings, version};
use pasc_core::service::calls::{MAILBOX, Outcome};
use serde_json::json;
use sha2::{Digest, Sha256, Sha512};
use std::path::PathBuf;

const SHOP: &str = "
    enum Size { Small, Exact(int, bool) }
    record Item { size: Size, tags: set<text> }
    message Order { count: int = 1, items: map<int, Item> = {}, owner: option<address> = none }
    message Ping {}
    on Order(m) { reply m }
    on Ping {}
";

fn shop() -> Service {
    Service::start(SHOP, settings())
}

fn token_file(name: &str, text: &str) -> PathBuf {
    let path = PathBuf::from(env!("CARGO_TARGET_TMPDIR")).join(name);
    std::fs::write(&path, text).unwrap();
    path
}

#[test]
fn a_message_travels_as_json_in_both_directions() {
    let shop = shop();
    let order = json!({"count": i64::MIN, "items": {"7": {"size": {"Exact": [3, true]}, "tags": ["é"]}}, "owner": "ann"});
    let response = shop.request(
        "POST /Order",
        &["Content-Type: application/json; charset=utf-8"],
        &order.to_string(),
    );
    assert_eq!(response.json(), json!({"type": "Order", "body": order}));
    let defaults = shop.request("POST /Order", &[], "").json();
    assert_eq!(
        defaults["body"],
        json!({"count": 1, "items": {}, "owner": null})
    );
    let calls = shop.take_calls();
    assert!(calls[0].caller.starts_with('~') && calls[0].caller != calls[1].caller);
}

#[test]
fn a_mistake_is_named_and_never_reaches_the_service() {
    let shop = shop();
    for (body, status, part) in [
        (r#"{"count": "one"}"#, 400, "body.count: expected int"),
        (r#"{"cuont": 1}"#, 400, "did you mean `count`"),
        (r#"{"count": 1, "count": 2}"#, 400, "occurs twice"),
        (
            r#"{"items": {"1": {"size": "Small"}}}"#,
            400,
            "body.items[1]: the field `tags` is missing",
        ),
        (r#"{"owner": ""}"#, 400, "body.owner: an address has"),
        (&"[".repeat(100_000), 400, "recursion limit"),
        (&" ".repeat(3 << 20), 413, "more than 1048576 bytes"),
    ] {
        shop.request("POST /Order", &[], body)
            .assert_problem(status, part);
    }
    let chunks = format!("200000\r\n{}\r\n0\r\n\r\n", " ".repeat(2 << 20));
    shop.request("POST /Order", &["Transfer-Encoding: chunked"], &chunks)
        .assert_problem(413, "too-large");
    shop.request("POST /Ordre", &[], "")
        .assert_problem(404, "did you mean `Order`");
    shop.request("GET /Order", &[], "")
        .assert_problem(405, "POST");
    shop.request("GET /mailbox", &[], "")
        .assert_problem(401, "token");
    let key = format!("Idempotency-Key: {}", "k".repeat(256));
    shop.request("POST /Ping", &[&key], "")
        .assert_problem(400, "Idempotency-Key");
    let header = format!("X-Long: {}", "x".repeat(100 << 10));
    assert_eq!(shop.request("POST /Ping", &[&header], "").status, 431);
    // Before it refuses a call, the server reads its own mailbox, to learn of a newer version.
    for call in shop.take_calls() {
        assert_eq!((call.fingerprint, &*call.caller), (MAILBOX, "~"));
        assert!(call.body.is_empty());
    }
}

#[test]
fn only_an_open_message_takes_another_systems_event() {
    let source = "record User { user_id: int }
        message Hook open { user: User, at: option<duration> }
        message Strict { user: User }
        on Hook or Strict(m) { reply m }";
    let hooks = Service::start(source, settings());
    let event = r#"{"x": 1e999, "x": [], "user": {"userId": "7", "login": null}}"#;
    let answer = hooks
        .request("POST /Hook", &["Idempotency-Key: a"], event)
        .json();
    assert_eq!(answer["body"], json!({"user": {"user_id": 7}, "at": null}));
    hooks
        .request("POST /Strict", &[], r#"{"user": {"userId": 7}}"#)
        .assert_problem(400, "no field `userId`");
    for (at, problem) in [
        (json!("2030-01-31 08:00"), "has no zone"),
        (json!(1_900_000_000), "has no unit"),
    ] {
        let event = json!({"user": {"user_id": 7}, "at": at});
        hooks
            .request("POST /Hook", &[], &event.to_string())
            .assert_problem(400, problem);
    }
    let document = hooks.request("GET /openapi.json", &[], "").json();
    let schemas = &document["components"]["schemas"];
    assert_eq!(schemas["Hook"]["additionalProperties"], true);
    assert_eq!(schemas["Hook"]["required"], json!(["user"]));
    assert_eq!(schemas["Strict"]["additionalProperties"], false);
}

#[test]
fn defaults_cannot_make_a_message_huge() {
    let text = "x".repeat(1000);
    let source = format!(
        "record Page {{ text: text = \"{text}\" }}\nmessage Book {{ pages: list<Page> }}\non Book {{}}"
    );
    let body = json!({ "pages": vec![json!({}); 5000] }).to_string();
    let response = Service::start(&source, settings()).request("POST /Book", &[], &body);
    response.assert_problem(413, "as a message");
}

#[test]
fn other_sites_cannot_make_a_browser_call() {
    let shop = shop();
    for (header, status) in [
        ("Origin: https://example.com", 403),
        ("Origin: null", 403),
        ("Host: example.com:8080", 403),
        ("Host: localhost.example.com", 403),
        ("Content-Type: text/plain", 415),
        ("Content-Type: application/x-www-form-urlencoded", 415),
        ("Host: [::1]:8080", 200),
        ("Host: localhost:1\r\nOrigin: http://localhost:1", 200),
    ] {
        assert_eq!(
            shop.request("POST /Ping", &[header], "{}").status,
            status,
            "{header}"
        );
    }
    assert_eq!(shop.take_calls().len(), 2);
}

#[test]
fn each_outcome_has_its_status() {
    let shop = shop();
    for (outcome, status) in [
        (Outcome::Silent, 204),
        (Outcome::Unhandled, 204),
        (Outcome::Refused, 400),
        (Outcome::KeyReused, 422),
        (Outcome::Busy, 503),
        (Outcome::Full, 507),
    ] {
        shop.script(outcome, "");
        let response = shop.request("POST /Ping", &[], "");
        assert_eq!(
            (response.status, response.head.contains("retry-after")),
            (status, status == 503)
        );
    }
    shop.script(Outcome::Failed, "overflow\n/srv/shop.pasc:12:5\ntoo large");
    let problem = shop.request("POST /Ping", &[], "").json();
    let found = ["status", "code", "file", "line"].map(|key| problem[key].clone());
    assert_eq!(json!(found), json!([422, "overflow", "shop.pasc", 12]));
}

#[test]
fn a_lost_call_with_a_key_is_sent_again_and_may_then_have_run() {
    let shop = shop();
    shop.gateway.lock().unwrap().script.push(None);
    shop.script(Outcome::Busy, "");
    shop.request("POST /Ping", &["Idempotency-Key: \"a\""], "")
        .assert_problem(503, "unanswered");
    let calls = shop.take_calls();
    assert_eq!((&calls[0], calls[0].key.as_slice()), (&calls[1], &b"a"[..]));
}

#[test]
fn a_call_follows_an_upgrade_and_keeps_its_checksum() {
    let shop = shop();
    let order = |body| {
        shop.request("POST /Order", &["Idempotency-Key: a"], body)
            .json()
    };
    order(r#"{"count": 3, "owner": null}"#);
    order(r#"{"count": 2, "owner": null}"#);
    let next = version(&SHOP.replace("count: int", "note: text = \"new\", count: int"));
    shop.gateway.lock().unwrap().versions.insert(0, next);
    assert_eq!(order(r#"{"owner":null,"count":2}"#)["body"]["note"], "new");
    let calls = shop.take_calls();
    let last = calls.last().unwrap();
    assert!(calls[1].version != last.version && calls[1].checksum == last.checksum);
    assert_ne!(calls[0].checksum, last.checksum);
}

#[test]
fn digests_are_checked_and_answered() {
    let shop = shop();
    let short = |body: &str| {
        format!(
            "content-digest: sha-256=:{}:",
            STANDARD.encode(Sha256::digest(body))
        )
    };
    let long = |body: &str| {
        format!(
            "content-digest: sha-512=:{}:",
            STANDARD.encode(Sha512::digest(body))
        )
    };
    let body = r#"{"count": 2}"#;
    for header in [&short as &dyn Fn(&str) -> String, &long] {
        let response = shop.request("POST /Order", &[&header(body)], body);
        assert!(response.status == 200 && response.head.contains(&header(&response.body)));
        shop.request("POST /Order", &[&header(body)], r#"{"count": 3}"#)
            .assert_problem(400, "wrong-digest");
    }
    shop.request("POST /Order", &["Content-Digest: md5=:AA==:"], body)
        .assert_problem(400, "sha-256");
    assert_eq!(shop.take_calls().len(), 2);
    let response = shop.request(
        "GET /openapi.json",
        &["Want-Content-Digest: sha-512=1, sha-256=3"],
        "",
    );
    assert!(response.head.contains(&short(&response.body)));
}

#[test]
fn a_token_names_the_caller_and_opens_its_mailbox() {
    let mut settings = settings();
    settings.tokens = Some(token_file("tokens", "# staff\n\nann secret\r\n"));
    let (shop, ann) = (
        Service::start(SHOP, settings),
        ["Authorization: bearer secret"],
    );
    for headers in [
        &[][..],
        &["Authorization: Bearer secre"],
        &["Authorization: Basic secret"],
    ] {
        shop.request("POST /Ping", headers, "")
            .assert_problem(401, "unauthorized");
    }
    assert_eq!(shop.request("POST /Ping", &ann, "").status, 200);
    let ping = shop.take_calls().remove(0);
    assert_eq!(ping.caller, "ann");

    shop.script(Outcome::Replied, [0; 5]);
    let letter = |cursor: u64, fingerprint: u64| {
        [
            &cursor.to_le_bytes()[..],
            &fingerprint.to_le_bytes(),
            &prefixed(&[]),
        ]
        .concat()
    };
    shop.script(
        Outcome::Replied,
        [
            vec![2, 0, 0, 0],
            letter(8, ping.fingerprint),
            letter(9, 99),
            vec![0],
        ]
        .concat(),
    );
    let letters = json!([{"cursor": 8, "message": {"type": "Ping", "body": {}}}]);
    let mail = shop
        .request("GET /mailbox?after=7&wait=60", &ann, "")
        .json();
    assert_eq!(
        mail,
        json!({"letters": letters, "cursor": 9, "dropped": true})
    );
    assert_eq!(shop.take_calls()[1].body, 7_u64.to_le_bytes());
    shop.request("GET /mailbox?wait=61", &ann, "")
        .assert_problem(400, "wait: expected");
}

#[test]
fn a_wrong_line_of_tokens_is_named_but_not_shown() {
    for line in [
        "secret",
        "~ann secret",
        "shop secret",
        "bob first",
        "ann secret more",
    ] {
        let mut settings = settings();
        settings.tokens = Some(token_file("wrong-tokens", &format!("ann first\n{line}\n")));
        let error = pasc_http::Server::bind(settings, None).err().unwrap();
        assert!(
            error.contains("wrong-tokens:2: ") && !error.contains("secret"),
            "{error}"
        );
    }
}

#[test]
fn the_document_describes_only_exposed_routes() {
    let mut settings = settings();
    settings.expose = Some(vec!["Order".to_owned()]);
    let shop = Service::start(SHOP, settings);
    shop.request("POST /Ping", &[], "")
        .assert_problem(404, "no-route");
    let response = shop.request("GET /openapi.json", &[], "");
    assert!(!response.body.contains("Ping"));
    let document = response.json();
    for rest in response.body.split("\"#/").skip(1) {
        let target = rest.split('"').next().unwrap();
        assert!(
            document.pointer(&format!("/{target}")).is_some(),
            "{target}"
        );
    }
    let schemas = &document["components"]["schemas"];
    assert_eq!(schemas["Order"]["properties"]["count"]["default"], 1);
    assert_eq!(schemas["Item"]["required"], json!(["size", "tags"]));
    assert_eq!(
        schemas["Size"]["oneOf"][1]["properties"]["Exact"]["maxItems"],
        2
    );
    assert_eq!(schemas["pasc.Reply"]["oneOf"].as_array().unwrap().len(), 1);
}

#[test]
#[cfg(target_os = "linux")]
fn an_idle_server_does_not_excuse_a_thread_that_waits_for_a_lock_for_good() {
    use pasc_node::watchdog;
    use std::sync::{Mutex, OnceLock};
    use std::time::Duration;
    static VERDICT: OnceLock<String> = OnceLock::new();
    static LOCK: Mutex<()> = Mutex::new(());

    let _shop = shop();
    let settings = watchdog::Settings {
        instructions: 0,
        earlier_hangs: 0,
        on_hang: |how| {
            VERDICT.get_or_init(|| how.to_owned());
            loop {
                std::thread::park();
            }
        },
    };
    watchdog::start(settings).unwrap();
    // To the waiter, this looks like a lost wake-up.
    std::mem::forget(LOCK.lock());
    watchdog::spawn("waiter", || drop(LOCK.lock())).unwrap();
    // The verdict takes 40 looks, however fast the machine is. This only keeps a failure from lasting for ever.
    for _ in 0..1200 {
        if VERDICT.get().is_none() {
            watchdog::sleep(Duration::from_millis(100));
        }
    }
    let wanted = "the thread `waiter` slept for 10 s although it had work";
    assert_eq!(VERDICT.get().map(String::as_str), Some(wanted));
}

#[test]
fn uploads_that_stall_take_no_room_for_what_they_have_not_sent() {
    use std::io::{Read, Write};
    let shop = shop();
    let stall = |length: &str| {
        let mut stream = std::net::TcpStream::connect(shop.address).unwrap();
        let head = format!(
            "POST /Ping HTTP/1.1\r\nHost: localhost\r\nExpect: 100-continue\r\n{length}\r\n\r\n"
        );
        stream.write_all(head.as_bytes()).unwrap();
        // The server sends this once it reads the body.
        let mut status = [0; 12];
        stream.read_exact(&mut status).unwrap();
        assert_eq!(&status, b"HTTP/1.1 100");
        stream
    };
    for length in ["Transfer-Encoding: chunked", "Content-Length: 1048576"] {
        let _stalled = [length; 70].map(stall);
        let large = format!("{{{}}}", " ".repeat(1_000_000));
        assert_eq!(shop.request("POST /Order", &[], &large).status, 200);
    }
}
