//! The search through large programs that use every construct. Each program follows from its seed.
//!
//! By default, it tries the same programs in every run. `PASC_SEED` sets the first seed. `PASC_PROGRAMS` sets how many
//! programs to try, or `PASC_SECONDS` for how long.

mod forms;
mod generator;
mod program;
mod shrink;
mod types;

use std::collections::BTreeSet;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use pasc_lang::testing::Extras;
use pasc_lang::{Diagnostic, Options, SourceFile, codes};
use pasc_vm::instructions::{Instruction, Opcode, Word};

use crate::compare::{Builds, Difference, Kind, Tally, compare, with_test};
use program::{Case, generate};

/// Unoptimised Rust is several times slower.
const PROGRAMS: u64 = if cfg!(debug_assertions) { 30 } else { 600 };

fn setting(name: &str) -> Option<u64> {
    let value = std::env::var(name).ok()?;
    Some(
        value
            .parse()
            .unwrap_or_else(|_| panic!("{name} must be a number")),
    )
}

/// The program of a seed. Every other seed first tries one that the checker may refuse.
fn case_of(seed: u64) -> Case {
    let is_unsafe = |it: &Diagnostic| it.code == &codes::CHANGED_TWICE;
    let daring = seed.is_multiple_of(2).then(|| generate(seed, true));
    let accepted = daring.filter(|case| match pasc_lang::trees(&case.source()) {
        Ok(_) => true,
        Err(errors) => !errors.iter().any(is_unsafe),
    });
    accepted.unwrap_or_else(|| generate(seed, false))
}

fn try_case(case: &Case, seed: u64) -> Result<Tally, Difference> {
    let builds = if seed.is_multiple_of(8) {
        Builds::All
    } else {
        Builds::Optimised
    };
    compare(&case.source(), &case.inputs, builds)
}

fn formatted(source: SourceFile) -> String {
    pasc_lang::format(&source).unwrap_or(source.text)
}

/// The text of a finding, with the smallest program that still shows it.
fn report(seed: u64, mut difference: Difference) -> String {
    let mut case = case_of(seed);
    case.inputs
        .truncate(difference.input.map_or(usize::MAX, |at| at + 1));
    if difference.kind != Kind::Refused {
        case = shrink::shrink(case, |smaller| match try_case(smaller, seed) {
            Err(found) if found.kind == difference.kind => {
                difference = found;
                true
            }
            _ => false,
        });
    }
    let main = formatted(with_test(&case.source(), &case.inputs));
    let lib = formatted(SourceFile::new("lib.pasc", case.lib));
    format!(
        "// main.pasc\n{main}\n// lib.pasc\n{lib}\nseed {seed}: {difference}\n\
         Replay it with PASC_SEED={seed} PASC_PROGRAMS=1."
    )
}

#[derive(Default)]
struct Progress {
    programs: usize,
    /// Programs that need more registers than a handler has.
    skipped: usize,
    tally: Tally,
    findings: Vec<(u64, Difference)>,
}

#[test]
fn large_programs_do_what_the_evaluator_does() {
    let first = setting("PASC_SEED").unwrap_or(0);
    let deadline = setting("PASC_SECONDS").map(|it| Instant::now() + Duration::from_secs(it));
    let count = setting("PASC_PROGRAMS").unwrap_or(deadline.map_or(PROGRAMS, |_| u64::MAX));
    let (tried, progress) = (AtomicU64::new(0), Mutex::new(Progress::default()));
    let search = || loop {
        let number = tried.fetch_add(1, Ordering::Relaxed);
        let is_late = deadline.is_some_and(|it| Instant::now() > it);
        if number >= count || is_late || !progress.lock().unwrap().findings.is_empty() {
            break;
        }
        let seed = first.wrapping_add(number);
        let result = try_case(&case_of(seed), seed);
        let mut progress = progress.lock().unwrap();
        progress.programs += 1;
        match result {
            Ok(tally) => progress.tally.add(tally),
            Err(difference) if difference.is_too_large() => progress.skipped += 1,
            Err(difference) => progress.findings.push((seed, difference)),
        }
    };
    std::thread::scope(|scope| {
        for _ in 0..std::thread::available_parallelism().map_or(1, usize::from) {
            scope.spawn(search);
        }
    });
    let Progress {
        programs,
        skipped,
        tally,
        findings,
    } = progress.into_inner().unwrap();
    let (inputs, errors, left_out) = (tally.inputs, tally.errors, tally.unspecified.len());
    println!(
        "large programs from seed {first}: {} compared, {skipped} skipped; \
         {inputs} inputs compared, {errors} of them runtime errors, {left_out} left out",
        programs - skipped
    );
    if let Some((seed, difference)) = findings.into_iter().min_by_key(|it| it.0) {
        println!("seed {seed}: {difference}\nShrinking the program…");
        panic!("{}", report(seed, difference));
    }
    // A search whose handlers end early finds little.
    if programs >= 20 {
        assert!(skipped < programs / 10 && left_out < inputs / 10 && errors < inputs / 4);
    }
}

/// The words that follow `before` at the start of a line.
fn words_after<'t>(text: &'t str, before: &str) -> BTreeSet<&'t str> {
    let rests = text.lines().filter_map(|line| line.strip_prefix(before));
    let words = rests.filter_map(|rest| {
        rest.split(|it: char| !it.is_alphanumeric() && it != '_')
            .next()
    });
    words.filter(|word| !word.is_empty()).collect()
}

#[test]
#[ignore = "second tier: slow"]
fn the_generator_uses_every_construct_and_method() {
    let (mut texts, mut words) = (String::new(), BTreeSet::new());
    let cases = (0..1000).map(|seed| generate(seed, false));
    for (number, text) in cases.flat_map(|case| [case.main, case.lib]).enumerate() {
        if number < 600 {
            let tree = format!(
                "{:?}",
                pasc_lang::tree::parse(&SourceFile::new("", &text)).program
            );
            words.extend(
                tree.split(|it: char| !it.is_alphanumeric())
                    .map(str::to_string),
            );
        }
        texts += &text;
    }
    let tree = concat!(
        include_str!("../../../src/syntax/ast/mod.rs"),
        include_str!("../../../src/syntax/ast/declarations.rs"),
        include_str!("../../../src/syntax/ast/code.rs"),
        include_str!("../../../src/syntax/ast/format.rs"),
    );
    let enums = tree.split("pub enum ").skip(1);
    let variants = enums.flat_map(|it| words_after(it.split("\n}").next().unwrap(), "    "));
    // Tests are the inputs. `drop`, `on upgrade` and migrations need a second version of the program, and mailboxes a service.
    let unused = [
        "Error",
        "Test",
        "Setup",
        "Drop",
        "Upgrade",
        "Migration",
        "Mailbox",
    ];
    let mut missing: Vec<_> = variants
        .filter(|it| !words.contains(*it) && !unused.contains(it))
        .collect();
    let mut methods = words_after(
        include_str!("../../../src/typing/method_table.rs"),
        "    (\"",
    );
    assert!(methods.len() > 80, "{methods:?}");
    methods.retain(|it| !texts.contains(&format!(".{it}(")));
    // A few methods occur in only about one program in a thousand.
    for seed in 1000..20_000 {
        if methods.is_empty() {
            break;
        }
        let case = generate(seed, false);
        let text = case.main + &case.lib;
        methods.retain(|it| !text.contains(&format!(".{it}(")));
    }
    missing.extend(methods);
    assert!(missing.is_empty(), "never generated: {missing:?}");
}

#[test]
#[ignore = "second tier: slow"]
fn most_generated_programs_have_prebuilt_constants() {
    let programs =
        (0..40).flat_map(|seed| pasc_lang::compile_once(&generate(seed, false).source(), false));
    let with_constants =
        programs.filter(|it| it.types.fields(it.params_record).len() > it.params.len());
    let count = with_constants.count();
    assert!(count > 20, "{count}");
}

#[test]
fn formatting_a_generated_program_changes_neither_it_nor_its_code() {
    for seed in 0..PROGRAMS / 20 {
        let format = |case: &Case| Case {
            main: pasc_lang::format(&SourceFile::new("", &case.main)).unwrap(),
            lib: pasc_lang::format(&SourceFile::new("", &case.lib)).unwrap(),
            inputs: Vec::new(),
        };
        // This leaves out `debug`, whose code has the number of its line.
        let code = |case: &Case| {
            let extras = Extras {
                is_lenient: true,
                ..Extras::default()
            };
            let compiled = pasc_lang::compile_with(&case.source(), || Options {
                extras,
                ..Options::default()
            });
            compiled.ok().map(|it| it.program.code)
        };
        let case = case_of(seed);
        let once = format(&case);
        assert_eq!(format(&once).source(), once.source(), "seed {seed}");
        assert!(code(&once) == code(&case), "seed {seed}");
    }
}

/// The instructions with which the compiler avoids copies.
#[test]
fn generated_programs_make_the_compiler_elide_copies() {
    use Opcode::*;
    let mut missing = vec![
        Seal, Detach, Adopt, Hold, AssignKept, MapAdopt, MapEntry, ListExtend, Append,
    ];
    for seed in 0..30 {
        let code = pasc_lang::compile_once(&case_of(seed).source(), true).map(|it| it.code);
        let instructions = code
            .iter()
            .flatten()
            .filter_map(|word| Instruction::decode(Word(*word)));
        instructions.for_each(|found| missing.retain(|it| *it != found.opcode()));
        if missing.is_empty() {
            return;
        }
    }
    panic!("never generated: {missing:?}");
}
