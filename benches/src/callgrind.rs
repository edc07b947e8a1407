//! Counts the instructions of one piece of work. A benchmark starts itself again under callgrind, and that second process
//! passes the work to [`pasc_measured`].

use std::process::Command;

/// On some processors, the C library fills and copies with a repeated instruction, which callgrind would count once for each byte.
const WITHOUT_REPEATS: &str =
    "glibc.cpu.x86_rep_stosb_threshold=1000000000:glibc.cpu.x86_rep_movsb_threshold=1000000000";

/// Runs the work that callgrind counts.
#[expect(unsafe_code, reason = "callgrind finds the function by its name")]
// SAFETY: no other symbol has this name.
#[unsafe(no_mangle)]
#[inline(never)]
pub fn pasc_measured(work: &mut dyn FnMut()) {
    work();
}

/// Runs this program under callgrind. Returns the instructions inside [`pasc_measured`], and the standard output.
pub fn count(args: &[&str]) -> Result<(u64, String), String> {
    let program = std::env::current_exe().map_err(|error| error.to_string())?;
    let output = Command::new("valgrind")
        .args(["--tool=callgrind", "--callgrind-out-file=/dev/null"])
        .args(["--collect-atstart=no", "--toggle-collect=pasc_measured"])
        .arg(program)
        .args(args)
        .env("GLIBC_TUNABLES", WITHOUT_REPEATS)
        .output()
        .map_err(|error| format!("cannot run valgrind: {error}"))?;
    let report = String::from_utf8_lossy(&output.stderr);
    let collected = report
        .lines()
        .find_map(|line| line.split("Collected : ").nth(1)?.trim().parse().ok());
    match collected {
        Some(instructions @ 1..) if output.status.success() => {
            Ok((instructions, String::from_utf8_lossy(&output.stdout).into()))
        }
        _ => Err(format!("{}: {report}", args.join(" "))),
    }
}
