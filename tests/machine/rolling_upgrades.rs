//! Clusters that are upgraded one node at a time, while old and new processes talk to each other.

use crate::common::{content, file, folder, pasc, text};
use pasc_host::timers::Timers;
use pasc_lang::SourceFile;
use pasc_vm::frame::{Frame, Header, build};
use pasc_vm::process::{Batch, End, Hardened, Input, Options, Outputs, Process};
use pasc_vm::recovery::{Recovery, Released};
use pasc_vm::timer::start_input;
use pasc_vm::versions::introduction;
use pasc_vm::{Program, Value, wire};
use std::collections::VecDeque;

/// An example with these changes, each of which must apply.
fn version(example: &str, changes: &[(&str, &str)]) -> Program {
    let mut source = content(&format!("examples/{example}/{example}.pasc"));
    // The tests are those of the first version.
    source.truncate(source.find("\ntest \"").unwrap());
    for (old, new) in changes {
        assert!(source.contains(old), "{example}: {old}");
        source = source.replace(old, new);
    }
    let source = SourceFile::new(format!("{example}.pasc"), source);
    match pasc_lang::compile(&source) {
        Ok(compiled) => compiled.program,
        Err(found) => panic!("{}", pasc_lang::render(&found[0], &source)),
    }
}

/// A process, and what its host keeps.
struct Member {
    address: String,
    program: Program,
    process: Process<Hardened>,
    timers: Timers,
    ordinal: u64,
    snapshot: Vec<u8>,
    records: Vec<u8>,
}

impl Member {
    fn options(address: &str) -> Options {
        Options {
            records: true,
            random_seed: address.bytes().map(u64::from).sum(),
            ..Options::reproducible(address)
        }
        .sealed()
    }

    fn variable(&mut self, name: &str) -> String {
        let types = &self.program.types;
        let fields = types.fields(self.program.state_record);
        let index = fields.iter().position(|field| field.name == name).unwrap();
        let Value::Record(values) = self.process.state().unwrap() else {
            panic!("a record");
        };
        values[index].display(types, fields[index].ty)
    }
}

/// Processes in virtual time, and what they sent to anybody else.
#[derive(Default)]
struct Processes {
    members: Vec<Member>,
    now: u64,
    queue: VecDeque<Vec<u8>>,
    answers: Vec<String>,
    /// How many messages a process refused.
    refused: usize,
}

impl Processes {
    fn add(&mut self, address: &str, program: &Program) {
        let mut process: Process<Hardened> =
            Process::start(program, &Member::options(address)).unwrap();
        self.members.push(Member {
            address: address.to_owned(),
            program: program.clone(),
            snapshot: process.snapshot().unwrap(),
            process,
            timers: Timers::default(),
            ordinal: 0,
            records: Vec::new(),
        });
        let last = self.members.len() - 1;
        self.give(last, &start_input());
    }

    /// Stops a process, and starts it again with another version of its program.
    fn upgrade(&mut self, address: &str, program: &Program) {
        let member = self.member(address);
        let options = Member::options(address);
        let mut recovery = Recovery::new(program, &options, &member.snapshot).unwrap();
        for record in Outputs::new(&member.records) {
            recovery.replay(record).unwrap();
        }
        let reached = Released::UpTo(member.process.epoch());
        let mut process = recovery.finish(reached).unwrap();
        member.timers = Timers::new(&process.armed_timers().unwrap());
        member.snapshot = process.snapshot().unwrap();
        member.records.clear();
        (member.process, member.program) = (process, program.clone());
        self.introduce();
    }

    /// What hosts do once for each connection.
    fn introduce(&mut self) {
        for from in &self.members {
            for to in &self.members {
                let frame = introduction(&from.program, &from.address, &to.address);
                self.queue.push_front(frame.unwrap());
            }
        }
    }

    fn member(&mut self, address: &str) -> &mut Member {
        let mut members = self.members.iter_mut();
        members.find(|member| member.address == address).unwrap()
    }

    fn give(&mut self, index: usize, bytes: &[u8]) {
        let member = &mut self.members[index];
        member.ordinal += 1;
        let mut batch = Batch::default();
        let input = Input::new(member.ordinal, self.now, bytes);
        member.process.handle_batch([input], &mut batch).unwrap();
        if let Some(End::Refused(_)) = batch.ends.first() {
            self.refused += 1;
        }
        member.records.extend(&batch.records);
        for output in Outputs::new(&batch.frames) {
            if Timers::is_order(output) {
                member.timers.take(output);
            } else {
                self.queue.push_back(output.to_vec());
            }
        }
    }

    /// Lets time pass; messages take none.
    fn run(&mut self, micros: u64) {
        let end = self.now + micros;
        loop {
            while let Some(bytes) = self.queue.pop_front() {
                let frame = Frame::parse(&bytes).unwrap();
                let to = frame.destination.to_owned();
                match self.members.iter().position(|member| member.address == to) {
                    Some(index) => self.give(index, &bytes),
                    None => self.answer(&bytes),
                }
            }
            let due = |member: &Member| {
                member
                    .timers
                    .due(end)
                    .map(|(at, order)| (at, order.to_vec()))
            };
            let next = self.members.iter().enumerate();
            let next = next.filter_map(|(index, member)| Some((due(member)?, index)));
            let Some(((at, order), index)) = next.min() else {
                break;
            };
            self.now = self.now.max(at);
            self.members[index].timers.fired(&order);
            self.give(index, &order);
        }
        self.now = end;
    }

    /// Notes a message to somebody outside, as the sender's version has it.
    fn answer(&mut self, bytes: &[u8]) {
        let frame = Frame::parse(bytes).unwrap();
        let program = &self.member(frame.sender).program;
        let id = program.find_fingerprint(frame.fingerprint).unwrap();
        let record = program.message_record(id).unwrap();
        let value = wire::decode_value(&program.types, record, frame.body).unwrap();
        let shown = value.display(&program.types, record);
        self.answers.push(shown);
    }

    /// Sends a message of a client that has this version of the program.
    fn send(&mut self, client: &Program, to: &str, name: &str, fields: Vec<Value>) {
        let record = client
            .message_record(client.find_message(name).unwrap())
            .unwrap();
        let mut body = Vec::new();
        wire::encode_value(&client.types, record, &Value::Record(fields), &mut body).unwrap();
        let header = Header {
            fingerprint: client.types.fingerprint(record),
            incarnation: 0,
            number: 0,
            sender: b"ann",
            destination: to.as_bytes(),
        };
        self.queue.push_back(build(&header, &body).unwrap());
    }
}

const SECOND: u64 = 1_000_000;

#[test]
fn a_raft_cluster_goes_through_three_versions_without_losing_a_command() {
    let second = [
        (
            "record Entry { term: int, command: bytes }",
            "record Entry { note: text = \"\", term: int, command: bytes }",
        ),
        (
            "Candidate(set<address>), Leader }",
            "Retired, Candidate(set<address>), Leader }",
        ),
        (
            "    leader_commit: int\n}",
            "    leader_commit: int\n    sent: duration = 0s\n}",
        ),
        ("state {\n", "state {\n    elections: int = 0\n"),
        (
            "    current_term += 1\n    voted_for",
            "    elections += 1\n    current_term += 1\n    voted_for",
        ),
        (
            "        leader_commit: commit_index\n",
            "        leader_commit: commit_index\n        sent: now\n",
        ),
    ];
    let third = [
        ("commit_index", "committed"),
        (
            "on start {",
            "record Old { commit_index: int = 0 }\non upgrade(old: Old) { committed = old.commit_index } // intended: E0520\non start {",
        ),
    ];
    let versions = [
        version("raft", &[]),
        version("raft", &second),
        version("raft", &[&second[..], &third].concat()),
    ];
    let mut cluster = Processes::default();
    let servers = ["raft", "raft2", "raft3"];
    servers
        .iter()
        .for_each(|server| cluster.add(server, &versions[0]));
    cluster.introduce();
    let mut commands = 0;
    let mut command = |cluster: &mut Processes| {
        cluster.run(2 * SECOND);
        let is_leader = |server: &&&str| cluster.member(server).variable("role") == "Role.Leader";
        let mut candidates = servers.iter();
        let leader = candidates.find(is_leader).unwrap();
        commands += 1;
        let body = vec![Value::Bytes(vec![b'a' + commands])];
        cluster.send(&versions[0], leader, "Command", body);
        cluster.run(SECOND);
        let applied = format!(
            "Applied {{ index: {commands}, command: b\"{}\" }}",
            char::from(b'a' + commands)
        );
        assert_eq!(cluster.answers.last(), Some(&applied));
    };
    command(&mut cluster);
    for version in &versions[1..] {
        for server in servers {
            cluster.upgrade(server, version);
            command(&mut cluster);
        }
    }
    cluster.run(SECOND);
    let logs = servers.map(|server| cluster.member(server).variable("log"));
    assert!(logs[0] == logs[1] && logs[1] == logs[2], "{logs:?}");
    let committed = servers.map(|server| cluster.member(server).variable("committed"));
    assert_eq!(committed, ["7", "7", "7"]);
    assert_eq!(cluster.refused, 0);
}

#[test]
fn transfers_commit_between_coordinators_and_participants_of_two_versions() {
    let newer = [(
        "message Prepare     { tx: int, change: int }",
        "enum Reason { Unknown, Transfer }\nmessage Prepare     { why: Reason = Reason.Unknown, tx: int, change: int }",
    )];
    let coordinators = [version("coordinator", &[]), version("coordinator", &newer)];
    let participants = [version("participant", &[]), version("participant", &newer)];
    let mut cluster = Processes::default();
    cluster.add("coordinator", &coordinators[0]);
    cluster.add("p", &participants[0]);
    cluster.add("q", &participants[0]);
    cluster.introduce();
    for (tx, upgraded) in [
        (1, None),
        (2, Some("p")),
        (3, Some("coordinator")),
        (4, Some("q")),
    ] {
        let change = |who: &str, by| (Value::Address(who.to_owned()), Value::Int(by));
        let changes = Value::Map(vec![change("p", -1), change("q", 1)]);
        cluster.send(
            &coordinators[0],
            "coordinator",
            "Begin",
            vec![Value::Int(tx), changes],
        );
        // One of them stops in the middle of a transaction.
        match upgraded {
            Some("coordinator") => cluster.upgrade("coordinator", &coordinators[1]),
            Some(participant) => cluster.upgrade(participant, &participants[1]),
            None => {}
        }
        cluster.run(20 * SECOND);
        let outcome = format!("Outcome {{ tx: {tx}, commit: true }}");
        assert_eq!(cluster.answers.last(), Some(&outcome));
    }
    let balances = ["p", "q"].map(|who| cluster.member(who).variable("balance"));
    assert_eq!(
        (balances, cluster.refused),
        (["6".to_owned(), "14".to_owned()], 0)
    );
}

#[test]
fn a_lock_service_keeps_its_leases_and_serves_old_and_new_clients() {
    let newer = [
        (
            "record Lease { holder: address,",
            "record Lease { renewed: int = 0, holder: address,",
        ),
        (
            "message Acquire { lock: text }",
            "message Acquire { lock: text, urgent: bool = false }",
        ),
        (
            "    leases[m.lock].until = now + length\n",
            "    leases[m.lock].until = now + length\n    leases[m.lock].renewed += 1\n",
        ),
    ];
    let versions = [version("lease", &[]), version("lease", &newer)];
    let mut cluster = Processes::default();
    cluster.add("lease", &versions[0]);
    // The second client is newer than the server.
    let hello = introduction(&versions[1], "ann", "lease").unwrap();
    cluster.queue.push_back(hello);
    let lock = |name: &str| Value::Text(name.to_owned());
    cluster.send(&versions[0], "lease", "Acquire", vec![lock("old")]);
    cluster.send(
        &versions[1],
        "lease",
        "Acquire",
        vec![lock("new"), Value::Bool(true)],
    );
    cluster.run(5 * SECOND);
    cluster.upgrade("lease", &versions[1]);
    let hello = introduction(&versions[0], "ann", "lease").unwrap();
    cluster.queue.push_back(hello);
    cluster.send(
        &versions[0],
        "lease",
        "Renew",
        vec![lock("old"), Value::Int(1)],
    );
    cluster.send(&versions[0], "lease", "Acquire", vec![lock("third")]);
    cluster.run(SECOND);
    let leases = cluster.member("lease").variable("leases");
    assert!(leases.contains("\"old\": Lease { renewed: 1"), "{leases}");
    assert!(leases.contains("\"new\": Lease { renewed: 0"), "{leases}");
    assert!(leases.contains("\"third\""), "{leases}");
    // Their timers were taken over: the one that was not renewed ends after 30 seconds.
    cluster.run(25 * SECOND);
    let lost: Vec<&String> = cluster
        .answers
        .iter()
        .filter(|it| it.starts_with("Lost"))
        .collect();
    assert_eq!(lost, ["Lost { lock: \"new\", token: 2 }"]);
    assert_eq!(cluster.refused, 0);
}

/// An earlier release cannot read an introduction with a type that it does not know.
#[test]
fn an_introduction_leaves_out_the_types_of_the_state() {
    let introduce = |state: &str| {
        let source = format!(
            "record Vote {{ by: address }}\nstate {{ {state} }}\n\
             message Count {{ votes: list<Vote> }}\non Count {{}}"
        );
        introduction(&in_files(&source, &[]).unwrap(), "a", "b").unwrap()
    };
    assert_eq!(
        introduce("scores: ordered_map<float, ordered_set<Vote>>"),
        introduce("total: int = 0")
    );
}

#[test]
fn the_command_says_in_advance_what_an_upgrade_does() {
    let folder = folder("upgrade_check");
    let old = "record Vote { by: address }\nmessage Ask { n: int }\nmessage Answer { n: int }\n\
               state { promised: int = 0; votes: list<Vote>; spare: int = 0 }\non Ask(m) { promised = m.n; spare = m.n; reply Answer { n: promised } }\n";
    file(&folder, "old.pasc", old);
    let good = old.replace("{ by: address }", "{ by: address, weight: int = 1 }");
    let good = good
        .replace("spare: int = 0 }", "round: int = 0 }\ndrop spare")
        .replace("spare = m.n", "round = m.n");
    file(&folder, "good.pasc", good);
    let bad = old.replace("promised", "promise").replace(
        "message Ask { n: int }",
        "message Ask { n: int, why: text }",
    );
    file(&folder, "bad.pasc", bad);
    let path = |name: &str| text(&folder.join(name));
    let ran = pasc(&["check", "--upgrade", &path("old.pasc"), &path("good.pasc")]);
    assert_eq!((ran.code, ran.err.as_str()), (0, ""));
    assert_eq!(
        ran.out,
        "promised: kept\nvotes: converted\nspare: dropped\nround: new\n"
    );
    let ran = pasc(&["check", "--upgrade", &path("old.pasc"), &path("bad.pasc")]);
    assert_eq!((ran.code, ran.out.as_str()), (1, ""));
    let expected = "error: `promised` is gone; write `drop promised` if its value is not needed any more\n\
                    error: the new version cannot read `Ask` from the old one: the new field `why` of `Ask` has no default\n\
                    2 problems\n";
    assert_eq!(ran.err, expected);
    let ran = pasc(&["check", "--upgrade", &path("old.pasc")]);
    assert_eq!(ran.code, 2, "{}", ran.err);
}

/// A program from its main file and its modules.
fn in_files(main: &str, modules: &[(&str, &str)]) -> Result<Program, String> {
    let read = |key: &str| Some(modules.iter().find(|it| it.0 == key)?.1.to_owned());
    let source = SourceFile::new("bank.pasc", main).with_used_files(read);
    let compiled = pasc_lang::compile(&source);
    let compiled = compiled.map_err(|found| pasc_lang::render(&found[0], &source))?;
    Ok(compiled.program)
}

const BANK: &str = r#"
    message Rang { timer: text }
    timer first
    timer second(int)
    timer gone
    state { a: int = 0, b: list<int>, coins: list<int>, note: text }
    on start {
        a = 1
        b = [2]
        coins = [3, 4]
        note = "old"
        set first in 1s
        set second(7) in 2s
        set gone in 1s
    }
    on timer first { send "ann", Rang { timer: "first" } }
    on timer second(key) { send "ann", Rang { timer: "second {key}" } }
    on timer gone {}
"#;

#[test]
fn variables_and_timers_keep_their_values_when_they_move_between_files() {
    let first = r#"
        timer first
        state { a: int = 0 }
        on timer first { send "ann", Rang { timer: "first" } }
    "#;
    let second = r#"
        timer second(int)
        state { b: list<int>, note: text, coins: list<int> }
        drop timer gone
        on timer second(key) { send "ann", Rang { timer: "second {key}" } }
    "#;
    let main = "use \"./x.pasc\"\nuse \"./parts/y.pasc\"\nmessage Rang { timer: text }";
    let mut cluster = Processes::default();
    cluster.add("bank", &in_files(BANK, &[]).unwrap());
    for [x, y] in [[second, first], [first, second], [second, first]] {
        let split = in_files(main, &[("x.pasc", x), ("parts/y.pasc", y)]);
        cluster.upgrade("bank", &split.unwrap());
        let values = ["a", "b", "coins"].map(|name| cluster.member("bank").variable(name));
        assert_eq!(values, ["1", "[2]", "[3, 4]"]);
    }
    cluster.run(SECOND);
    assert_eq!(cluster.answers, [r#"Rang { timer: "first" }"#]);
    cluster.run(SECOND);
    assert_eq!(cluster.answers[1..], [r#"Rang { timer: "second 7" }"#]);
}

#[test]
fn the_upgrade_handlers_of_all_files_run_in_order() {
    let money = "
        record OldMoney { coins: list<int>, a: int, bonus: int = 5 }
        state { cents: int = 0 }
        proc add(n: int) { cents += n }
        on upgrade(old: OldMoney) { // intended: E0520
            add(sum(old.coins) * 100 + old.a + old.bonus)
            if cents > 0 { return }
            cents = -1
        }";
    let unused = "drop b\ndrop timer first\ndrop timer second\ndrop timer gone\non upgrade { money.cents += 1 } // intended: E0520";
    let main = r#"
        use "./money.pasc"
        use "./unused.pasc"
        record Old { note: text, a: int }
        state { report: text }
        on upgrade(old: Old) { report = "{old.note} {old.a} {money.cents}" } // intended: E0520
    "#;
    let modules = [("money.pasc", money), ("unused.pasc", unused)];
    let mut cluster = Processes::default();
    cluster.add("bank", &in_files(BANK, &[]).unwrap());
    cluster.upgrade("bank", &in_files(main, &modules).unwrap());
    assert_eq!(cluster.member("bank").variable("report"), r#""old 1 707""#);

    let error = in_files(&main.replace("a: int", "a: bool"), &modules).unwrap_err();
    assert!(
        error.contains("disagree about the old variable `a`"),
        "{error}"
    );
}

#[test]
fn a_saved_none_replaces_the_initial_value() {
    let old = "state { a: option<int> = some(1) }\non start { a = none }";
    let new = "state { b: int = 2, a: option<int> = some(1) }";
    let mut cluster = Processes::default();
    cluster.add("bank", &in_files(old, &[]).unwrap());
    cluster.upgrade("bank", &in_files(new, &[]).unwrap());
    assert_eq!(cluster.member("bank").variable("a"), "none");
}
