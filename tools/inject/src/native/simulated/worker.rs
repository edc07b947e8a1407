//! A process that runs seeds with breakpoints in the host's code, and forks a [`Trial`] at each.

use super::code::{self, Code};
use super::trial::{self, Report, Trial, exit};
use super::{Fault, Finding, Line, Plan, Scenario, Verdict, heap, operand};
use crate::framework::watch::{self, Watcher, Wish};
use crate::native::child::sandbox;
use libc::{c_int, c_void, mcontext_t, siginfo_t};
use nix::sys::prctl;
use nix::sys::signal::{SaFlags, SigAction, SigHandler, SigSet, Signal, sigaction};
use nix::sys::wait::waitpid;
use nix::time::ClockId;
use nix::unistd::{ForkResult, fork};
use pasc_vm::seeded::{SplitMix64, mix};
use std::cell::RefCell;
use std::collections::{HashMap, VecDeque};
use std::io::{PipeWriter, Read, Write};
use std::time::Duration;

/// Most instructions of the executable never run, so it takes about this many breakpoints to get one fault.
const BREAKPOINTS_PER_FAULT: u64 = 40;
/// After about this many faults, the next seed brings other situations.
const FAULTS_PER_SEED: u64 = 1_000;
/// One in this many breakpoints stays until it is hit. The others are brief, which favours the code that serves calls.
const LASTING_ODDS: u64 = 4;
const BRIEF_MICROS: u64 = 300_000;
/// How often a breakpoint is set again after the simulator's own code has hit it.
const MAX_RETRIES: u8 = 20;
/// One in this many faults waits for up to `MAX_STEPS` further instructions.
const STEPPING_ODDS: u64 = 5;
const MAX_STEPS: u64 = 200;
/// One in this many trials is thorough.
const THOROUGH_ODDS: u64 = 24;
/// A sweep divides the run into this many periods, and tries the first execution of an instruction in each.
const SWEPT_PERIODS: u64 = 3;

/// The flag that stops the processor after each instruction.
const SINGLE_STEP: i64 = 1 << 8;

/// What the simulator and the forks need, beyond the calls of any process with a fault.
const FURTHER_CALLS: [i64; 10] = [
    libc::SYS_clock_gettime,
    libc::SYS_clone,
    libc::SYS_getrandom,
    libc::SYS_mprotect,
    libc::SYS_pipe2,
    libc::SYS_read,
    libc::SYS_rt_sigreturn,
    libc::SYS_set_robust_list,
    libc::SYS_setitimer,
    libc::SYS_wait4,
];

/// These fail. The machine does without a second thread, and the allocator without a setting that it reads from a file. A child that waits
/// for a lock then spins until its time is up, where it would otherwise sleep forever.
const REFUSED_CALLS: [i64; 3] = [libc::SYS_clone3, libc::SYS_futex, libc::SYS_openat];

struct Breakpoint {
    place: u64,
    /// It is set once both the virtual time and the number of calls of nodes have reached these.
    time: u64,
    calls: u64,
    is_brief: bool,
    retries: u8,
    aim: Aim,
}

/// Which bits flip at a breakpoint.
#[derive(Clone, Copy)]
enum Aim {
    Random,
    /// A bit of each operand, in a trial of its own.
    EachOperand,
    Operand(usize),
}

/// What the run without a fault has done.
#[derive(Default)]
struct Reference {
    effects: Vec<u64>,
    virtual_time: u64,
    processor_time: Duration,
}

/// The progress of one run.
#[derive(Default)]
struct Run {
    seed: u64,
    time: u64,
    calls: u64,
    effects: Vec<u64>,
    /// `None` in the run without a fault.
    reference: Option<Reference>,
    /// The next one is last.
    planned: Vec<Breakpoint>,
    set: HashMap<u64, Breakpoint>,
    /// When each brief breakpoint expires, and its place.
    expiries: VecDeque<(u64, u64)>,
}

struct Worker {
    code: &'static Code,
    parent: PipeWriter,
    faults_left: u64,
    run: Run,
    /// Present in a child.
    trial: Option<(Trial, SplitMix64)>,
}

thread_local! {
    static WORKER: RefCell<Option<Worker>> = const { RefCell::new(None) };
}

/// No breakpoint is in the code of this crate, so the signal handler never interrupts `work`.
fn with_worker<T>(work: impl FnOnce(&mut Worker) -> T) -> Option<T> {
    let _scope = watch::enter_simulator();
    WORKER.with_borrow_mut(|worker| worker.as_mut().map(work))
}

/// Does the share of the worker with this index, and ends the process.
pub(super) fn run(
    code: &'static Code,
    plan: &Plan,
    index: u64,
    scenario: Scenario,
    parent: PipeWriter,
) -> ! {
    let (first_seed, faults_left, workers) = match *plan {
        Plan::Draw {
            first_seed,
            faults,
            workers,
        } => (
            first_seed,
            faults / workers + u64::from(index < faults % workers),
            workers,
        ),
        Plan::Sweep { seed, .. } => (seed, u64::MAX, 1),
        Plan::Replay(fault) => (fault.seed, 1, 1),
    };
    WORKER.set(Some(Worker {
        code,
        parent,
        faults_left,
        run: Run::default(),
        trial: None,
    }));
    watch::install(&Hooks);
    let mut seeds = (first_seed + index..).step_by(workers as usize);
    let ended = match faults_left {
        0 => Ok(()),
        _ => prepare(code).and_then(|()| seeds.try_for_each(|it| run_seed(plan, it, scenario))),
    };
    if let Err(problem) = ended {
        with_worker(|it| it.send(&Err(problem)));
    }
    exit()
}

fn prepare(code: &Code) -> Result<(), String> {
    let handler = SigHandler::SigAction(on_trap);
    let on_trap = SigAction::new(handler, SaFlags::SA_SIGINFO, SigSet::empty());
    let steps = || {
        prctl::set_pdeathsig(Signal::SIGKILL)?;
        prctl::set_dumpable(false)?;
        // SAFETY: only a breakpoint or a single step raises the signal, so it never interrupts the allocator. Nothing in this
        // process uses its standard streams again; a child that crashes would clutter them.
        unsafe {
            sigaction(Signal::SIGTRAP, &on_trap)?;
            let null = libc::open(c"/dev/null".as_ptr(), libc::O_RDWR);
            (0..3).for_each(|stream| _ = libc::dup2(null, stream));
        }
        code.make_writable()
    };
    steps().map_err(|error| format!("this system does not allow breakpoints: {error}"))?;
    heap::separate(code).ok_or("faults in the host need a dynamically linked build of pasc")?;
    sandbox::refuse(&REFUSED_CALLS)
        .and_then(|()| sandbox::confine(&[&FURTHER_CALLS[..], &REFUSED_CALLS].concat()))
        .map_err(|()| "this system does not allow a sandbox".to_owned())
}

fn processor_time() -> Duration {
    let time = ClockId::CLOCK_PROCESS_CPUTIME_ID.now();
    time.map_or(Duration::ZERO, Duration::from)
}

/// It is not inlined, so that it cannot load the address of `free` before [`heap::separate`] has changed that.
#[inline(never)]
fn run_seed(plan: &Plan, seed: u64, scenario: Scenario) -> Result<(), String> {
    let began = processor_time();
    let problem = match scenario(seed)? {
        Verdict::Sound => None,
        Verdict::Undecided(why) => Some(("is undecided", why)),
        Verdict::Stalled(problem) | Verdict::Wrong(problem) => Some(("fails", problem)),
    };
    if let Some((how, problem)) = problem {
        let problem = problem.lines().next().unwrap_or_default();
        return Err(format!(
            "even without a flipped bit, seed {seed} {how}: {problem}"
        ));
    }
    with_worker(|it| it.plan_breakpoints(plan, seed, processor_time() - began));
    let verdict = scenario(seed);
    with_worker(|worker| {
        if let Some((trial, _)) = &mut worker.trial {
            trial.finish(verdict);
        }
        for place in std::mem::take(&mut worker.run).set.into_keys() {
            worker.code.set_breakpoint(place, false);
        }
    });
    match plan {
        Plan::Draw { .. } => Ok(()),
        Plan::Sweep { .. } => {
            with_worker(|worker| worker.send(&Ok(None)));
            exit()
        }
        Plan::Replay(fault) => Err(format!(
            "there is no fault {fault}; its name holds only for the same build of pasc, files and options"
        )),
    }
}

impl Worker {
    fn send(&mut self, line: &Line) {
        let line = serde_json::to_string(line).unwrap_or_default() + "\n";
        if self.parent.write_all(line.as_bytes()).is_err() {
            exit();
        }
    }

    /// Ends the run without a fault, and prepares the other.
    fn plan_breakpoints(&mut self, plan: &Plan, seed: u64, processor_time: Duration) {
        let Run { time, effects, .. } = std::mem::take(&mut self.run);
        let reference = Reference {
            effects,
            virtual_time: time,
            processor_time: processor_time.max(Duration::from_millis(200)),
        };
        let mut random = SplitMix64(seed);
        let draw = |_| Breakpoint {
            place: random.pick(&self.code.targets),
            // Some are there from the beginning, when the nodes found their cluster.
            time: random
                .below(reference.virtual_time)
                .saturating_sub(BRIEF_MICROS),
            calls: 0,
            is_brief: random.below(LASTING_ODDS) != 0,
            retries: 0,
            aim: Aim::Random,
        };
        let count = BREAKPOINTS_PER_FAULT * self.faults_left.clamp(100, FAULTS_PER_SEED);
        let mut planned = match plan {
            Plan::Draw { .. } => Vec::from_iter((0..count).map(draw)),
            Plan::Sweep { functions, .. } => self.plan_sweep(functions, reference.virtual_time),
            Plan::Replay(fault) => vec![Breakpoint {
                place: fault.place,
                time: 0,
                calls: fault.calls,
                is_brief: false,
                retries: MAX_RETRIES,
                aim: fault.operand.map_or(Aim::Random, Aim::Operand),
            }],
        };
        planned.retain(|it| self.code.targets.binary_search(&it.place).is_ok());
        planned.sort_by_key(|it| std::cmp::Reverse(it.time));
        self.run = Run {
            seed,
            planned,
            reference: Some(reference),
            ..Run::default()
        };
    }

    fn plan_sweep(&self, functions: &[String], virtual_time: u64) -> Vec<Breakpoint> {
        let places = functions.iter().flat_map(|name| self.code.targets_in(name));
        let in_each_period = |place| {
            (0..SWEPT_PERIODS).map(move |period| Breakpoint {
                place,
                time: virtual_time * period / SWEPT_PERIODS,
                calls: 0,
                is_brief: false,
                retries: 0,
                aim: Aim::EachOperand,
            })
        };
        places.flat_map(in_each_period).collect()
    }

    fn update_breakpoints(&mut self) {
        let run = &mut self.run;
        run.calls += 1;
        while let Some((_, place)) = run.expiries.pop_front_if(|it| it.0 <= run.time) {
            if run.set.get(&place).is_some_and(|it| it.is_brief) {
                run.set.remove(&place);
                self.code.set_breakpoint(place, false);
            }
        }
        let is_due = |it: &mut Breakpoint| it.time <= run.time && it.calls <= run.calls;
        while let Some(mut breakpoint) = run.planned.pop_if(is_due) {
            let place = breakpoint.place;
            if run.set.contains_key(&place) {
                continue;
            }
            if breakpoint.is_brief {
                run.expiries.push_back((run.time + BRIEF_MICROS, place));
            }
            breakpoint.calls = run.calls;
            run.set.insert(place, breakpoint);
            self.code.set_breakpoint(place, true);
        }
    }

    fn meet_breakpoint(&mut self, place: u64, node: Option<usize>, context: &mut mcontext_t) {
        let Some(mut breakpoint) = self.run.set.remove(&place) else {
            return;
        };
        let fault = Fault {
            seed: self.run.seed,
            calls: breakpoint.calls,
            place,
            operand: None,
        };
        match node {
            Some(victim) => self.fork_trials(fault, breakpoint.aim, victim, context),
            None if breakpoint.retries < MAX_RETRIES => {
                breakpoint.retries += 1;
                self.run.planned.push(breakpoint);
            }
            None => {}
        }
    }

    /// Returns in each child at once, and in the parent when all children have ended.
    fn fork_trials(&mut self, fault: Fault, aim: Aim, victim: usize, context: &mut mcontext_t) {
        let operands = match aim {
            Aim::Random => return self.fork_trial(fault, victim, context),
            Aim::EachOperand => 0..self.each_bit(fault.place, context).len(),
            Aim::Operand(operand) => operand..operand.saturating_add(1),
        };
        for operand in operands.map(Some) {
            self.fork_trial(Fault { operand, ..fault }, victim, context);
            if self.trial.is_some() {
                return;
            }
        }
    }

    /// Returns in the child at once, and in the parent when the child has ended.
    fn fork_trial(&mut self, fault: Fault, victim: usize, context: &mut mcontext_t) {
        let mut random = SplitMix64(mix(mix(fault.seed) ^ fault.calls) ^ fault.place);
        let is_thorough = random.below(THOROUGH_ODDS) == 0;
        let mut steps_left = 0;
        let bit = if let Some(operand) = fault.operand {
            self.each_bit(fault.place, context).into_iter().nth(operand)
        } else {
            steps_left = u64::from(random.below(STEPPING_ODDS) == 0) * random.below(MAX_STEPS);
            self.pick_bit(fault.place, context, &mut random)
        };
        let (Some(reference), true) = (&self.run.reference, bit.is_some() || steps_left > 0) else {
            return;
        };
        let Ok((mut reports, parent)) = std::io::pipe() else {
            return;
        };
        // SAFETY: this process has one thread here.
        match unsafe { fork() } {
            Ok(ForkResult::Child) => {
                let mut trial = Trial {
                    victim,
                    steps_left,
                    is_thorough,
                    began: self.run.time,
                    usual_time: reference.processor_time,
                    parent,
                    place: String::new(),
                    has_diverged: false,
                    has_restarted: false,
                };
                trial::limit_time(trial.usual_time);
                match bit.filter(|_| steps_left == 0) {
                    Some(bit) => trial.inject(self.code, fault.place, &bit),
                    None => context.gregs[libc::REG_EFL as usize] |= SINGLE_STEP,
                }
                self.trial = Some((trial, random));
            }
            Ok(ForkResult::Parent { child }) => {
                drop(parent);
                let mut bytes = Vec::new();
                let _ = reports.read_to_end(&mut bytes);
                let _ = waitpid(child, None);
                let mut lines = bytes.rsplit(|byte| *byte == b'\n');
                if let Some(report) = lines.find_map(|it| serde_json::from_slice(it).ok()) {
                    self.pass_on(fault, report);
                }
            }
            Err(error) => {
                self.send(&Err(format!("cannot start a process: {error}")));
                exit();
            }
        }
    }

    fn pass_on(&mut self, fault: Fault, (effect, place, problem): Report) {
        self.send(&Ok(Some(Finding {
            fault,
            effect,
            place,
            problem,
        })));
        self.faults_left -= 1;
        if self.faults_left == 0 {
            exit();
        }
    }

    fn each_bit(&self, place: u64, context: &mut mcontext_t) -> Vec<operand::Bit> {
        match self.code.decode(place).next() {
            Some(instruction) => operand::each(self.code, &instruction, context),
            None => Vec::new(),
        }
    }

    fn pick_bit(
        &self,
        place: u64,
        context: &mut mcontext_t,
        random: &mut SplitMix64,
    ) -> Option<operand::Bit> {
        operand::pick(self.code, &self.code.decode(place).next()?, context, random)
    }

    /// A child has run one more instruction on its way to the fault.
    fn step(&mut self, node: Option<usize>, context: &mut mcontext_t) {
        let live = context.gregs[libc::REG_RIP as usize].cast_unsigned();
        let place = self.code.place_of(live);
        let Some(place) = place.filter(|it| !self.code.is_allocator(*it)) else {
            return;
        };
        let Some((mut trial, mut random)) = self.trial.take() else {
            return;
        };
        // The simulator may now call a function of the host for its own purposes.
        if node.is_none() || self.code.is_simulator(place) {
            exit();
        }
        trial.steps_left = trial.steps_left.saturating_sub(1);
        if trial.steps_left == 0
            && let Some(bit) = self.pick_bit(place, context, &mut random)
        {
            context.gregs[libc::REG_EFL as usize] &= !SINGLE_STEP;
            trial.inject(self.code, place, &bit);
        }
        self.trial = Some((trial, random));
    }
}

extern "C" fn on_trap(_: c_int, info: *mut siginfo_t, context: *mut c_void) {
    // SAFETY: the kernel passes these two to a handler with `SA_SIGINFO`.
    let (info, context) = unsafe { (&*info, &mut *context.cast::<libc::ucontext_t>()) };
    let (context, node) = (&mut context.uc_mcontext, watch::running_node());
    if info.si_code == libc::TRAP_TRACE {
        with_worker(|it| it.step(node, context));
        return;
    }
    let next = &mut context.gregs[libc::REG_RIP as usize];
    *next -= 1;
    let target = code::loaded().and_then(|code| {
        let place = code.place_of(next.cast_unsigned())?;
        code.targets.binary_search(&place).ok()?;
        Some((code, place))
    });
    // A fault has led into the padding between two functions.
    let Some((code, place)) = target else { exit() };
    code.set_breakpoint(place, false);
    with_worker(|worker| {
        if worker.trial.is_none() {
            worker.meet_breakpoint(place, node, context);
        }
    });
}

struct Hooks;

impl Watcher for Hooks {
    fn before_event(&self, time: u64) -> Wish {
        let wish = with_worker(|worker| {
            worker.run.time = time;
            Some(worker.trial.as_mut()?.0.before_event(time))
        });
        wish.flatten().unwrap_or(Wish::GoOn)
    }

    fn before_node(&self) {
        with_worker(|worker| {
            if worker.trial.is_none() {
                worker.update_breakpoints();
            }
        });
    }

    fn note_effect(&self, checksum: u64) {
        with_worker(|Worker { run, trial, .. }| {
            if let (Some((trial, _)), Some(reference)) = (trial, &run.reference)
                && reference.effects.get(run.effects.len()) != Some(&checksum)
            {
                trial.note_difference();
            }
            run.effects.push(checksum);
        });
    }

    fn note_stop(&self, node: usize) {
        with_worker(|it| it.trial.as_mut().map(|(trial, _)| trial.note_stop(node)));
    }

    fn victim(&self) -> Option<usize> {
        with_worker(|it| Some(it.trial.as_ref()?.0.victim)).flatten()
    }
}
