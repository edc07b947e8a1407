//! Compares the machine with Lua 5.4 and wasmi on the programs in `benches/programs`.
//!
//! `interpreters [--json FILE] [PROGRAM…]` prints each interpreter's median processor time, and fails if their results
//! differ. The interpreters take turns, so a change in the computer's load affects all of them. FILE gets the samples that
//! `benches/plots` draws.

use cpu_time::ThreadTime;
use pasc_benches::machine::{Machine, result};
use pasc_benches::works::{PROGRAMS, ProgramWork, options, parse_input};
use pasc_vm::process::{Hardened, Mode, Plain};
use serde_json::{Value, json};
use std::process::ExitCode;
use std::time::Duration;

/// Measured rounds, after one that warms up.
const ROUNDS: usize = 5;
const SYSTEMS: [&str; 4] = ["plain", "hardened", "Lua 5.4", "wasmi"];

type Result<T> = std::result::Result<T, Box<dyn std::error::Error>>;

/// Runs a loaded program once, and returns its time and result.
type Run = Box<dyn FnMut() -> Result<(Duration, i64)>>;

fn main() -> ExitCode {
    match compare_all(&std::env::args().skip(1).collect::<Vec<_>>()) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("error: {error}");
            ExitCode::FAILURE
        }
    }
}

fn compare_all(args: &[String]) -> Result<()> {
    let (file, names) = match args {
        [option, file, names @ ..] if option == "--json" => (Some(file), names),
        names => (None, names),
    };
    let known: Vec<&str> = PROGRAMS.iter().map(|work| work.name).collect();
    if let Some(name) = names.iter().find(|name| !known.contains(&name.as_str())) {
        return Err(format!(
            "there is no program `{name}`; choose from: {}",
            known.join(", ")
        )
        .into());
    }
    let mut samples = Vec::new();
    println!("| milliseconds | {} |", SYSTEMS.join(" | "));
    println!("| --- | --- | --- | --- | --- |");
    for work in PROGRAMS {
        if names.is_empty() || names.iter().any(|name| name == work.name) {
            let mut cells =
                compare(work, &mut samples).map_err(|error| format!("{}: {error}", work.name))?;
            cells.resize(SYSTEMS.len(), "–".to_owned());
            println!("| {} | {} |", work.name, cells.join(" | "));
        }
    }
    if let Some(file) = file {
        std::fs::write(file, serde_json::to_string_pretty(&samples)? + "\n")?;
    }
    Ok(())
}

/// The median time of each interpreter that has a version of the program.
fn compare(work: &ProgramWork, samples: &mut Vec<Value>) -> Result<Vec<String>> {
    let mut runs = vec![pasc::<Plain>(work), pasc::<Hardened>(work), lua(work)?];
    if work.folder().join("program.wasm").exists() {
        runs.push(wasm(work)?);
    }
    let mut times = vec![Vec::new(); runs.len()];
    for _ in 0..=ROUNDS {
        let mut results = Vec::new();
        for (run, times) in runs.iter_mut().zip(&mut times) {
            let (time, result) = run()?;
            times.push(time);
            results.push(result);
        }
        if results.iter().any(|result| *result != results[0]) {
            return Err(format!("the results differ: {results:?}").into());
        }
    }
    for (system, times) in SYSTEMS.iter().zip(&times) {
        samples.extend(times[1..].iter().map(|time| {
            let time_ms = time.as_secs_f64() * 1e3;
            json!({ "group": "one run", "system": system, "x": work.name, "time_ms": time_ms })
        }));
    }
    let median = |mut times: Vec<Duration>| {
        let measured = &mut times[1..];
        measured.sort();
        format!("{:.1}", measured[ROUNDS / 2].as_secs_f64() * 1e3)
    };
    Ok(times.into_iter().map(median).collect())
}

fn timed(run: impl FnOnce() -> Result<i64>) -> Result<(Duration, i64)> {
    let started = ThreadTime::now();
    let result = run()?;
    Ok((started.elapsed(), result))
}

fn pasc<M: Mode + 'static>(work: &ProgramWork) -> Run {
    let program = work.compiled();
    let frame = work.frame(&program, work.timed_size);
    let mut machine = Machine::<M>::start(&program, &options());
    Box::new(move || {
        timed(|| Ok(result(&program, machine.handle(&frame)).ok_or("the reply is not a number")?))
    })
}

fn lua(work: &ProgramWork) -> Result<Run> {
    let lua = mlua::Lua::new();
    let source = std::fs::read_to_string(work.folder().join("program.lua"))?;
    let function: mlua::Function = lua.load(source).eval()?;
    let (size, data) = (work.timed_size, lua.create_string(parse_input())?);
    Ok(Box::new(move || {
        // The garbage of the last run must not count towards this one.
        lua.gc_collect()?;
        lua.gc_collect()?;
        timed(|| Ok(function.call((size, data.clone()))?))
    }))
}

fn wasm(work: &ProgramWork) -> Result<Run> {
    let engine = wasmi::Engine::default();
    let module = wasmi::Module::new(&engine, std::fs::read(work.folder().join("program.wasm"))?)?;
    let mut store = wasmi::Store::new(&engine, ());
    let instance = wasmi::Linker::new(&engine).instantiate_and_start(&mut store, &module)?;
    let size = work.timed_size;
    // Only `parse` has an input, and its function `input` returns the address for it.
    let Ok(input) = instance.get_typed_func::<(), i32>(&store, "input") else {
        let run = instance.get_typed_func::<i64, i64>(&store, "run")?;
        return Ok(Box::new(move || timed(|| Ok(run.call(&mut store, size)?))));
    };
    let (data, address) = (parse_input(), input.call(&mut store, ())?);
    let memory = instance.get_memory(&store, "memory");
    let memory = memory.ok_or("the module has no memory")?;
    memory.write(&mut store, address as usize, &data)?;
    let run = instance.get_typed_func::<(i64, i64), i64>(&store, "run")?;
    let arguments = (size, data.len() as i64);
    Ok(Box::new(move || {
        timed(|| Ok(run.call(&mut store, arguments)?))
    }))
}
