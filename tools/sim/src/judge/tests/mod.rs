//! Short written histories, and what the judge makes of them.
#![allow(clippy::unwrap_used, reason = "a test may fail where it stands")]

mod commands;
mod losses;
mod nodes;
mod recovery;

use super::service::history::{Change, Point, ROOT, Switch};
use super::*;
use crate::service::{Request, Service, Version};
use pasc_core::header::build_frame;
use pasc_core::service::Step;
use pasc_core::service::calls::{Answer, Outcome};
use pasc_vm::{Options, Program};

const SECOND: u64 = 1_000_000;

const COUNTER: &str = "
    message Tick
    message Get
    message Count { total: int }
    state { total: int = 0 }
    invariant \"not negative\" { total >= 0 }
    on Tick { total += 1; reply Count { total } }
    on Get { reply Count { total } }
";

fn compile(source: &str) -> Program {
    let source = pasc_lang::SourceFile::new("counter.pasc", source);
    pasc_lang::compile(&source).unwrap().program
}

fn fingerprint(program: &Program, message: &str) -> u64 {
    let record = program.message_record(program.find_message(message).unwrap());
    program.types.fingerprint(record.unwrap())
}

/// This many counters, each on a node of its own. `more` is the rest of the cluster file.
fn counters(count: usize, more: &str) -> Cluster {
    let process = format!("{{ name = 'n', program = 'counter.pasc', count = {count} }}");
    let file = format!("name = 'written'\nprocess = [{process}]\n{more}");
    let config = crate::parse(file.parse().unwrap()).unwrap();
    Cluster::new(config, vec![compile(COUNTER)]).unwrap()
}

fn version(name: &str, source: &str) -> Version {
    let program = compile(source);
    let call = |message| build_frame(fingerprint(&program, message), "ann", "counter", &[]);
    Version {
        name: name.to_owned(),
        calls: vec![call("Tick"), call("Get")],
        ordinary: program.clone(),
        replicated: program,
        lists: Vec::new(),
    }
}

fn switch() -> Switch {
    let options = Options::reproducible("counter");
    Switch {
        limits: options.limits,
        options,
        time: 0,
    }
}

#[test]
fn the_manual_lists_every_excuse() {
    let page = include_str!("../../../../../docs/reference/verdicts.md");
    for excuse in Excuse::ALL {
        assert!(
            page.contains(&format!("\n| `{}` |", excuse.name())),
            "{excuse:?}"
        );
    }
}

/// A run that is being written. It keeps the first finding.
struct Run {
    judge: Judge<'static>,
    now: u64,
    finding: Option<Finding>,
    /// The counter's total at each point.
    totals: Vec<i64>,
    calls: usize,
    /// The answers to the judge's questions.
    holders: Nodes,
    is_on_disk: bool,
}

/// The point at which the first version is active.
const START: usize = 1;

impl Run {
    fn new(cluster: Cluster, permitted: Option<&[Excuse]>) -> Run {
        Run {
            judge: Judge::new(Box::leak(cluster.into()), 3, permitted),
            now: SECOND,
            finding: None,
            totals: vec![0],
            calls: 0,
            holders: 0b011,
            is_on_disk: true,
        }
    }

    /// Three members that are ready. The first two save each write.
    fn service_with(permitted: Option<&[Excuse]>) -> Run {
        let upgrade = |change: &str| {
            let source = COUNTER.replace("total: int = 0", "total: int = 0, more: int = 0");
            format!("{source}\non upgrade {{ {change} }} // intended: E0520")
        };
        let mut cluster = counters(5, "");
        cluster.service = Some(Service {
            versions: vec![
                version("first", COUNTER),
                version("good", &upgrade("total += 1")),
                version("bad", &upgrade("total = -1")),
                version("endless", &upgrade("while now >= 0s {}")),
            ],
            upgrades: 3,
            remarks: Default::default(),
            topics: Vec::new(),
            members: None,
            tries_pairs: false,
        });
        let mut run = Run::new(cluster, permitted);
        run.reach(ROOT, Change::Switch(switch().into()), 0);
        for node in 0..3 {
            run.member(node, MemberEvent::Started(3));
            run.member(node, MemberEvent::Executed(START));
            run.member(node, MemberEvent::Ready(true));
        }
        run
    }

    fn service() -> Run {
        Run::service_with(None)
    }

    fn tell(&mut self, event: Event) {
        self.now += 1;
        if let Err(finding) = self.judge.observe(self.now, event) {
            self.finding.get_or_insert(finding);
        }
        match self.judge.take_question() {
            Some(Question::Holders { .. }) => self.serve(ServiceEvent::Holders(self.holders)),
            Some(Question::SetAside(_)) => self.serve(ServiceEvent::SetAside(self.is_on_disk)),
            Some(Question::Durable(process, _)) => {
                self.tell(Event::Process(
                    process,
                    ProcessEvent::Durable(self.is_on_disk),
                ));
            }
            Some(Question::Sessions(_)) | None => {}
        }
    }

    fn member(&mut self, node: usize, event: MemberEvent) {
        self.tell(Event::Member(node, event));
    }

    fn serve(&mut self, event: ServiceEvent) {
        self.tell(Event::Service(event));
    }

    fn fault(&mut self, node: usize, fault: Fault) {
        self.tell(Event::Fault(node, fault));
    }

    fn command(&mut self, event: CommandEvent) {
        self.tell(Event::Command(event));
    }

    fn wait(&mut self, seconds: u64) {
        self.now += seconds * SECOND;
    }

    fn reach(&mut self, parent: usize, change: Change, total: i64) -> usize {
        self.serve(ServiceEvent::Reached(Point {
            parent,
            change,
            at: self.now,
            wall_time: self.now,
            slots: self.totals.len() as u64,
            version: 0,
        }));
        self.totals.push(total);
        self.totals.len() - 1
    }

    /// Sends a `Tick` or a `Get`, and returns its id and its step.
    fn call(&mut self, commits: bool) -> (u64, Step) {
        let request = Request {
            id: Request::id_of(self.calls),
            version: 0,
            line: usize::from(!commits),
            has_key: commits,
            asked: self.now + 1,
        };
        self.calls += 1;
        self.serve(ServiceEvent::Called(request));
        let service = self.judge.context.cluster.service.as_ref().unwrap();
        let step = Step {
            call: Some(request.id),
            time: self.now,
            input: service.versions[0].calls[request.line].clone(),
            commits,
        };
        (request.id, step)
    }

    fn answer(&mut self, node: usize, id: u64, total: i64, origin: Origin) {
        let program = &self.judge.context.cluster.kinds[0].program;
        self.member(node, MemberEvent::Executed(origin.point));
        let answered = Answered {
            answer: Answer {
                id,
                version: 0,
                outcome: Outcome::Replied,
                fingerprint: fingerprint(program, "Count"),
                body: &total.to_le_bytes(),
            },
            mailbox: None,
            origin: Some(origin),
            is_near_limit: false,
        };
        self.member(node, MemberEvent::Answered(answered));
    }

    /// A member acknowledges a write on top of a point. Returns the new point.
    fn write(&mut self, node: usize, parent: usize) -> usize {
        self.write_with_lead(node, parent, 0)
    }

    /// The handler's `now` is ahead of the clocks by `lead`.
    fn write_with_lead(&mut self, node: usize, parent: usize, lead: u64) -> usize {
        let (id, mut step) = self.call(true);
        step.time += lead;
        let total = self.totals[parent] + 1;
        let point = self.reach(parent, Change::Steps(vec![step]), total);
        self.answer(node, id, total, Origin { point, read: None });
        point
    }

    /// A member answers a read from a point.
    fn read(&mut self, node: usize, point: usize) {
        let (id, step) = self.call(false);
        let read = Some(step);
        self.answer(node, id, self.totals[point], Origin { point, read });
    }

    /// The faults end, and all members serve from a point until the judge is satisfied.
    fn recover(&mut self, mut point: usize) {
        self.serve(ServiceEvent::FaultsEnd);
        for _ in 0..8 {
            for node in 0..3 {
                self.member(node, MemberEvent::Ready(true));
                point = self.write(node, point);
            }
            self.serve(ServiceEvent::Review);
            self.wait(1);
        }
        assert!(
            self.judge
                .service()
                .unwrap()
                .stage()
                .has_recovered(self.now)
        );
    }

    /// Checks that nothing is wrong so far, and that exactly these excuses were needed.
    #[track_caller]
    fn passes_with(&self, excuses: &[Excuse]) {
        assert!(self.finding.is_none(), "{:?}", self.finding);
        assert_eq!(Vec::from_iter(self.judge.context.excuses.used()), excuses);
    }

    #[track_caller]
    fn fails(&self, expected: Wrong, says: &str) {
        let Some(Finding::Violation { wrong, text, .. }) = &self.finding else {
            panic!("expected a violation, found {:?}", self.finding);
        };
        assert!(
            *wrong == expected && text.contains(says),
            "{wrong:?}: {text}"
        );
    }
}
