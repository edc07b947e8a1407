//! `pasc model`: right clusters pass for every order of messages, wrong ones are caught, and so are wrong
//! rules of a cluster file.

use crate::common::{Ran, folder, pasc, text};
use serde_json::Value as Json;
use std::fs::read_to_string;

/// One ballot each, so that it takes no time.
const SMALL: &str = "model.inputs=[{ from = 'u', to = 'proposer1', send = 'Stand', body = { ballot = 1, value = 'a' } }, \
                     { from = 'u', to = 'proposer2', send = 'Stand', body = { ballot = 2, value = 'b' } }]";

fn model(options: &[&str]) -> Ran {
    let slots = "process.proposer.params.slots=1";
    pasc(
        &[
            &[
                "model",
                "tests/sim/paxos.toml",
                "--set",
                SMALL,
                "--set",
                slots,
                "--report",
                "-",
            ],
            options,
        ]
        .concat(),
    )
}

#[test]
#[ignore = "second tier: slow"]
fn every_order_of_messages_is_right_and_wrong_variants_are_found() {
    let ran = model(&[]);
    assert_eq!(ran.code, 0, "{}", ran.err);
    let report: Json = serde_json::from_str(&ran.out).unwrap();
    assert_eq!(report["exhausted"], true);
    let folder = folder("model");
    let chart = text(&folder.join("way.txt"));
    for wrong in [
        &["--set", "process.proposer.params.quorum=1"][..],
        &["--set", "process.proposer.params.asks_first=false"],
        &[
            "--set",
            "process.acceptor.durability=none",
            "--set",
            "model.crashes=1",
        ],
    ] {
        let ran = model(&[wrong, &["--chart", &chart]].concat());
        assert_eq!(ran.code, 1, "{wrong:?}: {}", ran.err);
        let drawn = read_to_string(&chart).unwrap();
        assert!(
            drawn.contains("Accept ") && drawn.contains("VIOLATION"),
            "{drawn}"
        );
        // Eager messages, senders outside the cluster, and the ends of long names.
        for part in ["Accepted {", "} from u ", "1        2\n"] {
            assert!(drawn.contains(part), "{part}: {drawn}");
        }
    }
    assert_eq!(model(&["--set", "model.states=100"]).code, 6);
    let apart = model(&["--set", "model.symmetric=[]"]);
    assert_eq!(apart.code, 0, "{}", apart.err);
    let apart: Json = serde_json::from_str(&apart.out).unwrap();
    let (states, apart) = (report["states"].as_u64(), apart["states"].as_u64());
    assert!(apart > Some(1000) && apart > states && apart <= states.map(|states| 6 * states));
    let whole = model(&["--set", "model.stale=[]", "--set", "model.eager=[]"]);
    assert_eq!(whole.code, 0, "{}", whole.err);
    let all: Json = serde_json::from_str(&whole.out).unwrap();
    assert!(all["states"].as_u64() > report["states"].as_u64(), "{all}");
    for (wrong, says) in [
        (
            "model.stale=[{ process = 'acceptor', message = 'Accept', field = 'slot', below = 'promised' }]",
            "`Accept` has no effect on `acceptor` if `slot` is below `promised`, but it has an effect",
        ),
        (
            "model.stale=[{ process = 'acceptor', message = 'Accept', field = 'balot', below = 'promised' }]",
            "`Accept` has no `int` named `balot`",
        ),
        (
            "model.eager=['Accept', 'Accepted']",
            "`model.eager` is wrong: Accept ",
        ),
        (
            "model.stale=[{ process = 'acceptor', message = 'Accept', field = 'ballot', below = 'votes' }]",
            "`votes` of `acceptor` is not an `int`",
        ),
        (
            "model.symmetric=['acceptors']",
            "there is no process named `acceptors`",
        ),
        // Their numbers stand in what they say.
        (
            "process.acceptor.params.id='{n}'",
            "`model.symmetric` is wrong: Accept ",
        ),
        // Two proposers that are told different things are no matter: what they do with it is the same.
        (
            "model.symmetric=['acceptor', 'proposer']",
            "PASS  every order",
        ),
    ] {
        let ran = model(&["--set", wrong]);
        let code = match says {
            "PASS  every order" => 0,
            _ if says.contains(" is wrong: ") || says.contains("but it has an effect") => 1,
            _ => 2,
        };
        assert_eq!(ran.code, code, "{wrong}: {}", ran.err);
        assert!(ran.err.contains(says), "{wrong}: {}", ran.err);
    }
    let still = model(&["--set", "model.inputs=[]"]);
    assert_eq!(still.code, 2, "{}", still.err);
    assert!(
        still.err.contains("no message changes any state"),
        "{}",
        still.err
    );
}

#[test]
fn processes_that_cannot_take_each_others_place_are_told_by_a_state() {
    let folder = folder("model_symmetric");
    let program = "param id: int = 0\nmessage Hit {}\nmessage Done {}\nstate {\n    hits: int = 0\n}\n\
                   on Hit(m) {\n    hits += id\n    reply Done {}\n}\n";
    let cluster = "name = 'two'\n[[process]]\nname = 'p'\nprogram = 'p.pasc'\ncount = 2\nparams = { id = '{n}' }\n\
                   [model]\nsymmetric = ['p']\ninputs = [{ from = 'u', to = 'p1', send = 'Hit', body = {} }]\n";
    std::fs::write(folder.join("p.pasc"), program).unwrap();
    let path = folder.join("cluster.toml");
    std::fs::write(&path, cluster).unwrap();
    let ran = pasc(&["model", &text(&path)]);
    assert_eq!(ran.code, 1, "{}", ran.err);
    let says = "p2 never reaches a state that p1 reaches, hits: 1";
    assert!(ran.err.contains(says), "{}", ran.err);
}

#[test]
fn a_handler_that_fails_is_a_violation() {
    let folder = folder("model_errors");
    let program = "message Divide { by: int }\nmessage Done {}\nstate { sum: int = 0 }\n\
                   on Divide(m) {\n    sum += 1 / m.by\n    reply Done {}\n}\n";
    let cluster = "name = 'divide'\n[[process]]\nname = 'p'\nprogram = 'p.pasc'\n[model]\nwithin = \
                   [{ process = 'p', variable = 'sum', most = 3 }]\ninputs = [\
                   { from = 'u', to = 'p', send = 'Divide', body = { by = 0 } }, \
                   { from = 'u', to = 'p', send = 'Divide', body = { by = 1 } }]\n";
    std::fs::write(folder.join("p.pasc"), program).unwrap();
    let path = text(&folder.join("cluster.toml"));
    std::fs::write(&path, cluster).unwrap();
    let ran = pasc(&["model", &path]);
    assert_eq!(ran.code, 1, "{}", ran.err);
    assert!(
        ran.err.contains("runtime error R02") && ran.err.contains("p.pasc:5:12"),
        "{}",
        ran.err
    );
    let ran = pasc(&["model", &path, "--set", "checks.errors=false"]);
    assert_eq!(ran.code, 0, "{}", ran.err);
}

#[test]
fn a_chart_ends_at_the_first_violation() {
    let command = "model tests/sim/paxos.toml --set process.proposer.params.asks_first=false --set process.proposer.params.slots=1 --threads 1 --chart -";
    let ran = pasc(&Vec::from_iter(command.split(' ')));
    assert!(
        ran.out.contains("`chosen` has different values"),
        "{}",
        ran.out
    );
    // Two majorities of two acceptors each.
    assert_eq!(ran.out.matches("Accepted {").count(), 4, "{}", ran.out);
}
