//! Compares a compiled program with the reference evaluator.
//!
//! Inputs are written as the steps of a test, such as `send Go { n: 1 } from "ann"`. The evaluator runs them first, and
//! the machine then has to repeat its transcript. Nothing here panics: every problem is returned as a [`Difference`].

use std::fmt;
use std::path::Path;

use pasc_lang::tree::{ItemKind, Test};
use pasc_lang::{Diagnostic, SourceFile, Trees};
use pasc_vm::Program;
use pasc_vm::process::{Hardened, Plain};

use crate::machine::replay;
use crate::reference::{Transcript, run_test};

/// The evaluator's steps for one input. Within this budget, only a program with large values can reach a limit.
const BUDGET: usize = 50_000;
/// The same for tests that people wrote. They may reach a limit, which ends their comparison.
const LARGE_BUDGET: usize = 20_000_000;
/// The evaluator recurses for every call of the program.
const STACK_BYTES: usize = 1 << 30;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Builds {
    /// The optimised build, in plain mode.
    Optimised,
    /// Also that build in both hardened modes, and the unoptimised build.
    All,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Kind {
    /// The compiler reports an error, so there is nothing to compare.
    Refused,
    /// The compiler, the machine or the evaluator panics.
    Panic,
    /// The compiler accepts the program, but the verifier does not.
    Unverified,
    /// The machine and the evaluator disagree, or the machine leaks memory.
    Behaviour,
}

#[derive(Debug)]
pub(crate) struct Difference {
    pub(crate) kind: Kind,
    /// The index of the input after which it appeared.
    pub(crate) input: Option<usize>,
    pub(crate) description: String,
}

impl Difference {
    pub(crate) fn new(kind: Kind, description: impl Into<String>) -> Self {
        Difference {
            kind,
            input: None,
            description: description.into(),
        }
    }

    /// Whether the program is valid, but needs more registers than the machine has.
    pub(crate) fn is_too_large(&self) -> bool {
        let code = pasc_lang::codes::TOO_MANY_REGISTERS.number;
        self.kind == Kind::Refused && self.description.contains(code)
    }
}

impl fmt::Display for Difference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}: {}", self.kind, self.description)
    }
}

/// What a comparison has covered.
#[derive(Default, Debug)]
pub(crate) struct Tally {
    /// The inputs that were compared, including timers that fired.
    pub(crate) inputs: usize,
    /// Those of them that ended with a runtime error.
    pub(crate) errors: usize,
    /// For each input that was left out, why the language does not specify its result.
    pub(crate) unspecified: Vec<&'static str>,
}

impl Tally {
    pub(crate) fn add(&mut self, other: Tally) {
        self.inputs += other.inputs;
        self.errors += other.errors;
        self.unspecified.extend(other.unspecified);
    }
}

/// The source with a last test that consists of these steps.
pub(crate) fn with_test(source: &SourceFile, steps: &[String]) -> SourceFile {
    let steps: String = steps.iter().map(|step| format!("    {step}\n")).collect();
    let text = format!("{}\ntest \"the inputs\" {{\n{steps}}}\n", source.text);
    SourceFile::new(&source.name, text).with_modules(source.modules.clone())
}

/// Compiles a program and gives it the inputs. After each input, compares the outputs, the error, the invariants and the
/// whole state with the evaluator, and checks that no memory has leaked.
pub(crate) fn compare(
    source: &SourceFile,
    inputs: &[String],
    builds: Builds,
) -> Result<Tally, Difference> {
    compare_with(source, source, inputs, builds)
}

/// The same for a program that should do what another `source` does.
pub(crate) fn compare_with(
    compiled: &SourceFile,
    source: &SourceFile,
    inputs: &[String],
    builds: Builds,
) -> Result<Tally, Difference> {
    catching_panics(|| {
        let programs = compile(compiled, builds)?;
        let trees = trees(&with_test(source, inputs))?;
        let transcript = run_test(&trees, tests(&trees).last().unwrap(), "process", BUDGET);
        replay_all(&programs, &transcript, false)
    })
}

/// Does the same with the steps of each test of a program. Also returns, for each test, whether it passes on the
/// evaluator; `None` if that is not specified.
pub(crate) fn compare_tests(source: &SourceFile) -> Result<Vec<(Tally, Option<bool>)>, Difference> {
    catching_panics(|| {
        let (programs, trees) = (compile(source, Builds::Optimised)?, trees(source)?);
        let results = tests(&trees).map(|test| {
            let transcript = run_test(&trees, test, &own_address(source), LARGE_BUDGET);
            let passes = transcript.initial.is_some() && transcript.failed_step.is_none();
            let tally = replay_all(&programs, &transcript, true).map_err(|mut difference| {
                difference.description += &format!("\nin the test \"{}\"", test.title);
                difference
            })?;
            Ok((tally, transcript.unspecified.is_empty().then_some(passes)))
        });
        results.collect()
    })
}

/// In tests, `self` is the name of the program. The program of a test file is the first file that it uses.
fn own_address(source: &SourceFile) -> String {
    let used = pasc_lang::used_files("", &source.text);
    let file = used.first().filter(|_| source.is_test_file());
    let name = Path::new(file.unwrap_or(&source.name)).file_stem();
    name.unwrap().to_string_lossy().into_owned()
}

/// Runs `run` on a thread with a large stack.
fn catching_panics<T: Send>(
    run: impl FnOnce() -> Result<T, Difference> + Send,
) -> Result<T, Difference> {
    let builder = std::thread::Builder::new().stack_size(STACK_BYTES);
    let result = std::thread::scope(|scope| builder.spawn_scoped(scope, run).unwrap().join());
    result.unwrap_or_else(|panic| {
        let message = panic.downcast_ref::<String>().map(String::as_str);
        let message = message.or(panic.downcast_ref::<&str>().copied());
        Err(Difference::new(Kind::Panic, message.unwrap_or_default()))
    })
}

fn refused(source: &SourceFile, diagnostics: &[Diagnostic]) -> Difference {
    let errors = diagnostics.iter().filter(|it| it.is_error());
    let errors: Vec<String> = errors.map(|it| pasc_lang::render(it, source)).collect();
    Difference::new(Kind::Refused, errors.join("\n"))
}

fn trees(source: &SourceFile) -> Result<Trees, Difference> {
    pasc_lang::trees(source).map_err(|errors| refused(source, &errors))
}

fn tests(trees: &Trees) -> impl Iterator<Item = &Test> {
    let items = trees.files[0].program.items.iter();
    items.filter_map(|item| match &item.kind {
        ItemKind::Test(test) => Some(test),
        _ => None,
    })
}

/// The optimised build, and then the unoptimised one if it is wanted.
fn compile(source: &SourceFile, builds: Builds) -> Result<Vec<Program>, Difference> {
    let mut results = vec![pasc_lang::compile_once(source, true)];
    if builds == Builds::All {
        results.push(pasc_lang::compile_once(source, false));
    }
    let programs = results.into_iter().map(|result| {
        let program = result.map_err(|errors| refused(source, &errors))?;
        match pasc_vm::verify::verify(&program) {
            Ok(()) => Ok(program),
            Err(fault) => Err(Difference::new(Kind::Unverified, fault.to_string())),
        }
    });
    programs.collect()
}

fn replay_all(
    programs: &[Program],
    transcript: &Transcript,
    may_reach_limits: bool,
) -> Result<Tally, Difference> {
    let within = |build: &'static str| {
        move |mut difference: Difference| {
            difference.description += &format!("\nin {build}");
            difference
        }
    };
    let tally = replay::<Plain>(&programs[0], transcript, may_reach_limits)?;
    if let [optimised, unoptimised] = programs {
        replay::<Hardened>(optimised, transcript, false).map_err(within("lockstep mode"))?;
        replay::<Plain>(unoptimised, transcript, false).map_err(within("the unoptimised build"))?;
    }
    Ok(tally)
}
