//! `pasc inject`: injects faults while a program handles a trace, and counts their outcomes. Exits 1 if there
//! was silent data corruption, and 6 if a campaign was incomplete.

#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod attach;
mod machine;
mod native;
mod print;
mod refuse;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod run;

use crate::cli::inject::{InjectArgs, Level};
use pasc_console::exit::{Code, Failed};
use pasc_inject::{Workload, WorkloadInput};
use pasc_job::run::machine::Subject;

/// Runs the campaign that the arguments ask for, in each mode.
pub(crate) fn inject(args: &InjectArgs) -> Result<Code, Failed> {
    if args.level == Level::Run {
        refuse::refuse_for_run(args)?;
        #[cfg(all(target_os = "linux", target_arch = "x86_64"))]
        return run::inject(args);
        #[cfg(not(all(target_os = "linux", target_arch = "x86_64")))]
        return Err(Failed::usage("`--level run` needs Linux on x86-64"));
    }
    if let Some(extra) = args.run_options().next() {
        return Err(Failed::usage(format!(
            "unexpected argument `{}`; only `--level run` takes options of `pasc run`",
            extra.display()
        )));
    }
    match &args.load {
        #[cfg(all(target_os = "linux", target_arch = "x86_64"))]
        Some(load) => return attach::inject(args, load),
        #[cfg(not(all(target_os = "linux", target_arch = "x86_64")))]
        Some(_) => return Err(Failed::usage("`--attach` needs Linux on x86-64")),
        None => {}
    }
    refuse::refuse(args)?;
    let without = args.without.iter().map(|name| machine::check_named(name));
    let without = without.collect::<Result<Vec<_>, _>>()?;
    let (
        Subject {
            program, options, ..
        },
        records,
    ) = args.studied().workload()?;
    let inputs = Vec::from_iter(records.into_iter().map(WorkloadInput::of_record));
    if args.upgrade.is_some() && !(args.level == Level::Native && args.is_recovery()) {
        let text = "`--upgrade` works only with `--level native --campaign recovery`";
        return Err(Failed::usage(text.to_owned()));
    }
    let workload = || {
        let workload = Workload::new(&program, &options, inputs.clone());
        let workload = match args.repair {
            Some(seed) => workload.and_then(|workload| workload.with_repair(seed)),
            None if args.batches => workload.map(Workload::in_batches),
            None => workload,
        };
        workload.map_err(print::failed)
    };
    if args.level == Level::Native {
        let repair = args.repair.map(|_| workload()).transpose()?;
        return native::inject(args, program, options, inputs, repair.as_ref());
    }
    let workload = workload()?;
    machine::inject(args, &workload, &without)
}
