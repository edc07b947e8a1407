//! Counts the instructions of the hot paths, and compares them with `counts.json`.
//!
//! `counts` exits 1 if a path costs over 3 % more than its recorded figure. `counts --renew REASON` records the current
//! counts instead. Both need valgrind, under which they start `counts --run WORK MODE`.

use pasc_benches::callgrind::{self, pasc_measured};
use pasc_benches::machine::Machine;
use pasc_benches::works::{HANDLERS, HandlerWork, PROGRAMS, options};
use pasc_vm::process::{Hardened, Mode, Plain};
use serde_json::{Value, json};
use std::process::ExitCode;

/// How much more a path may cost than its figure.
const MARGIN: f64 = 0.03;
const MODES: [&str; 2] = ["plain", "lockstep"];
const FIGURES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/counts.json");

fn main() -> ExitCode {
    let args: Vec<String> = std::env::args().skip(1).collect();
    let args: Vec<&str> = args.iter().map(String::as_str).collect();
    let done = match args.as_slice() {
        [] => check(),
        ["--renew", reason] if !reason.is_empty() => renew(reason),
        ["--run", work, "plain"] => run::<Plain>(work).map(|units| println!("{units}")),
        ["--run", work, "lockstep"] => run::<Hardened>(work).map(|units| println!("{units}")),
        _ => {
            eprintln!("usage: counts [--renew REASON]");
            return ExitCode::from(2);
        }
    };
    match done {
        Ok(()) => ExitCode::SUCCESS,
        Err(text) => {
            eprintln!("error: {text}");
            ExitCode::FAILURE
        }
    }
}

/// Warms a work up, then runs it for callgrind. Returns the number of messages, or the size given to the program.
fn run<M: Mode>(work: &str) -> Result<usize, String> {
    if let Some(name) = HANDLERS.iter().find(|name| **name == work) {
        let work = HandlerWork::new(name);
        let mut machine = Machine::<M>::start(&work.program, &work.options);
        let mut round = |frames: &[Vec<u8>]| {
            for frame in frames {
                machine.handle(frame);
            }
        };
        round(&work.frames(0));
        round(&work.frames(1));
        let frames = work.frames(2);
        pasc_measured(&mut || round(&frames));
        return Ok(frames.len());
    }
    let found = PROGRAMS.iter().find(|program| program.name == work);
    let work = found.ok_or(format!("there is no benchmark `{work}`"))?;
    let program = work.compiled();
    let frame = work.frame(&program, work.counted_size);
    let mut machine = Machine::<M>::start(&program, &options());
    machine.handle(&frame);
    pasc_measured(&mut || {
        machine.handle(&frame);
    });
    Ok(work.counted_size as usize)
}

fn works() -> impl Iterator<Item = &'static str> {
    let programs = PROGRAMS.iter().map(|program| program.name);
    programs.chain(HANDLERS.iter().copied())
}

/// Instructions per message or unit of size, in each of [`MODES`]. The modes are counted at the same time.
fn count(work: &str) -> Result<[f64; 2], String> {
    let count_in = |mode| {
        let (instructions, units) = callgrind::count(&["--run", work, mode])?;
        let units: f64 = units.trim().parse().map_err(|_| units.clone())?;
        Ok::<_, String>(instructions as f64 / units)
    };
    let [plain, lockstep] = std::thread::scope(|scope| {
        let threads = MODES.map(|mode| scope.spawn(move || count_in(mode)));
        threads.map(|thread| thread.join().expect("counting does not panic"))
    });
    Ok([plain?, lockstep?])
}

fn check() -> Result<(), String> {
    let text = std::fs::read_to_string(FIGURES).map_err(|error| format!("{FIGURES}: {error}"))?;
    let figures: Value = serde_json::from_str(&text).map_err(|error| error.to_string())?;
    let mut fits = true;
    println!(
        "{:<12}{:<12}{:>12}{:>12}",
        "work", "mode", "figure", "counted"
    );
    for work in works() {
        for (mode, counted) in MODES.into_iter().zip(count(work)?) {
            let figure = figures["counts"][work][mode].as_f64();
            let figure = figure.ok_or(format!("{work}, {mode}: there is no figure"))?;
            let change = counted / figure - 1.0;
            let verdict = if change > MARGIN {
                fits = false;
                format!("  {:.1} % more", change * 100.0)
            } else if change < -MARGIN {
                format!("  {:.1} % less: renew the figures", -change * 100.0)
            } else {
                String::new()
            };
            println!("{work:<12}{mode:<12}{figure:>12.1}{counted:>12.1}{verdict}");
        }
    }
    fits.then_some(())
        .ok_or("a hot path has become more expensive".to_owned())
}

fn renew(reason: &str) -> Result<(), String> {
    let mut rows = Vec::new();
    for work in works() {
        let [plain, lockstep] = count(work)?.map(|count| (count * 10.0).round() / 10.0);
        let counts = json!({ "plain": plain, "lockstep": lockstep });
        rows.push(format!("    {}: {counts}", json!(work)));
    }
    let text = format!(
        "{{\n  \"reason\": {},\n  \"unit\": \"instructions per message, or per unit of a program's size\",\n  \
         \"counts\": {{\n{}\n  }}\n}}\n",
        json!(reason),
        rows.join(",\n")
    );
    std::fs::write(FIGURES, text).map_err(|error| format!("{FIGURES}: {error}"))
}
