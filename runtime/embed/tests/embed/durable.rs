//! The durable handle, with real files.

use crate::program;
use pasc_embed::extension::{self, Extension};
use pasc_embed::{Durable, Error};
use serde::{Deserialize, Serialize};
use std::path::PathBuf;
use std::sync::atomic::{AtomicU8, Ordering};
use tokio::task::JoinSet;

const SUM: &str = r#"message Add { by: int }
message Keep { note: text }
message Later {}
message Trap {}
message Sum { sum: int }
param is_ready: bool = false
state { sum: int = 0, note: text = "" }
timer later
on Add(m) when m.by >= 0 { sum += m.by; send "audit", Sum { sum: m.by }; reply Sum { sum } }
on Keep(m) { note = m.note; sum += 1; reply Sum { sum } }
on Later { set later in 1ms }
on timer later { if is_ready { send "ann", Sum { sum } } else { set later in 10ms } }
on Trap { sum += extension("unsteady", b"").len() }
"#;

#[derive(Serialize, Deserialize)]
enum Request {
    Add { by: i64 },
    Keep { note: String },
    Later,
    Trap,
}

#[derive(Deserialize, PartialEq, Debug)]
struct Sum {
    sum: i64,
}

type Handle = Durable<Request, Sum>;

/// Gives the two lanes different results, as a faulty processor would.
struct Unsteady(u8);

impl Extension for Unsteady {
    fn call(&mut self, _: &[u8], _: &mut u64) -> Result<Vec<u8>, extension::Error> {
        Ok(vec![0; self.0.into()])
    }
}

async fn create(name: &str) -> (Handle, PathBuf) {
    static INSTANCES: AtomicU8 = AtomicU8::new(0);
    extension::register("unsteady", || {
        Unsteady(INSTANCES.fetch_add(1, Ordering::SeqCst))
    });
    let directory = crate::new_directory(name);
    (
        Handle::create(program(SUM), &directory).await.unwrap(),
        directory,
    )
}

async fn add(handle: &Handle, by: i64) -> Result<i64, Error> {
    Ok(handle.call(&Request::Add { by }).await?.sum)
}

#[tokio::test]
async fn concurrent_calls_get_their_own_answers() {
    let (handle, directory) = create("concurrent").await;
    let mut tasks = JoinSet::new();
    for by in [1, -1, i64::MAX].repeat(1000) {
        let handle = handle.clone();
        tasks.spawn(async move { (by, add(&handle, by).await) });
    }
    let mut sums = Vec::new();
    for answer in tasks.join_all().await {
        match answer {
            (1, Ok(sum)) => sums.push(sum),
            (-1, Err(Error::Rejected(why))) if why.contains("no handler") => {}
            (i64::MAX, Err(Error::Rejected(why))) if why.contains("test.pasc:9") => {}
            other => panic!("{other:?}"),
        }
    }
    sums.sort_unstable();
    assert_eq!(sums, Vec::from_iter(1..=1000));
    assert_eq!(handle.next_event().await.unwrap().to, "audit");
    assert!(
        matches!(Handle::open(program(SUM), &directory).await, Err(Error::Start(why)) if why.contains("uses this directory"))
    );
    drop(handle);
    let handle = Handle::open(program(SUM), &directory).await.unwrap();
    assert_eq!(add(&handle, 0).await, Ok(1000));
}

#[tokio::test]
async fn state_and_timers_survive_an_upgrade_and_a_refused_one() {
    let (old, directory) = create("upgrade").await;
    add(&old, 3).await.unwrap();
    assert_eq!(old.send("ann", &Request::Later).await, Ok(None));
    old.close().await.unwrap();
    assert!(matches!(add(&old, 1).await, Err(Error::Stopped(_))));

    let renamed = SUM
        .replace("note: text = ", "memo: text = ")
        .replace("note = ", "memo = ");
    let refused = Handle::open(program(&renamed), &directory).await;
    assert!(matches!(refused, Err(Error::Start(why)) if why.contains("`note`")));
    let new = program(&(renamed + "drop note")).param("is_ready", true);
    let new = Handle::open(new, &directory).await.unwrap();
    let event = new.next_event().await.unwrap();
    assert_eq!((event.to.as_str(), event.message.sum), ("ann", 3));
}

#[tokio::test]
async fn it_recovers_from_traps_until_they_keep_coming() {
    let (handle, _) = create("traps").await;
    let mut sum = 0;
    while let Ok(answer) = add(&handle, 1).await {
        sum += 1;
        assert!(answer == sum && sum < 100);
        assert!(matches!(
            handle.call(&Request::Trap).await,
            Err(Error::Interrupted(_))
        ));
    }
    assert!(sum >= 10);
    assert!(matches!(handle.close().await, Err(Error::Stopped(why)) if why.contains("in a row")));
}

#[tokio::test]
async fn large_calls_wait_for_room_and_the_log_is_shortened() {
    let (handle, directory) = create("long").await;
    let entries = std::fs::read_dir(&directory).unwrap().flatten();
    let mut logs = entries.filter(|it| it.file_name().to_string_lossy().starts_with("log-"));
    let first_log = logs.next().unwrap().path();
    let mut tasks = JoinSet::new();
    for letter in ('a'..='z').cycle().take(80) {
        let (handle, note) = (handle.clone(), letter.to_string().repeat(1 << 20));
        tasks.spawn(async move { handle.call(&Request::Keep { note }).await.unwrap() });
    }
    tasks.join_all().await;
    let note = "a".repeat(17 << 20);
    assert!(matches!(
        handle.call(&Request::Keep { note }).await,
        Err(Error::Rejected(_))
    ));
    handle.close().await.unwrap();
    assert!(!first_log.exists());
    let handle = Handle::open(program(SUM), &directory).await.unwrap();
    assert_eq!(add(&handle, 0).await, Ok(80));
    drop(handle);
    std::fs::remove_dir_all(directory).unwrap();
}

#[tokio::test]
async fn only_create_founds_a_state() {
    let directory = crate::new_directory("founding");
    let why = |result: Result<Handle, Error>| result.err().unwrap().to_string();
    let missing = Handle::open(program(SUM), &directory).await;
    assert!(why(missing).contains("has no state"));
    assert!(!directory.exists());

    let failing = format!("{SUM}on start {{ assert sum > 0, \"not today\" }}");
    let failed = Handle::create(program(&failing), &directory).await;
    assert!(why(failed).contains("not today"));

    drop(create("founding").await);
    let again = Handle::create(program(SUM), &directory).await;
    assert!(why(again).contains("has a state already"));
    Handle::open(program(SUM), &directory).await.unwrap();
}

#[tokio::test]
async fn a_failure_in_the_background_is_an_error_and_its_work_is_kept() {
    let fixed = SUM.replace("is_ready: bool = false", "is_ready: bool = true");
    let in_timer = fixed.replace(
        "on timer later {",
        "on timer later { assert sum > 0, \"too early\"\n",
    );
    let in_message = fixed.replace("set later in 1ms", "send self, Go {}")
        + "message Go {}\non Go { assert sum > 0, \"too early\"; send \"ann\", Sum { sum } }";
    for (name, source) in [("failing_timer", in_timer), ("failing_message", in_message)] {
        let (handle, directory) = create(name).await;
        drop(handle);
        let handle = Handle::open(program(&source), &directory).await.unwrap();
        handle.send("bob", &Request::Later).await.unwrap();
        let failure = handle.next_event().await;
        assert!(
            matches!(&failure, Err(Error::Background(why)) if why.contains("too early")),
            "{failure:?}"
        );
        handle.close().await.unwrap();

        let handle = Handle::open(program(&source), &directory).await.unwrap();
        handle
            .call(&Request::Keep {
                note: String::new(),
            })
            .await
            .unwrap();
        let event = loop {
            match handle.next_event().await {
                Err(Error::Background(_)) => {}
                other => break other.unwrap(),
            }
        };
        assert_eq!((&*event.to, event.message), ("ann", Sum { sum: 1 }));
    }
}
