//! A command as an input. Its stdout is read like a pipe, whose end counts only if the command has succeeded.
//!
//! In a list of files, the command of the input `sales` has the name `<sales>`.

use pasc_console::interrupt;
use pasc_traces::reason;
use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};
use std::process::{self, Child, Stdio};
use std::sync::OnceLock;
use std::time::{Duration, Instant};

/// How often to look whether a command has exited, once it has closed its stdout.
const POLL: Duration = Duration::from_millis(1);

/// The commands that this process may start, as each side of the run has them.
static ALLOWED: OnceLock<[BTreeMap<PathBuf, Command>; 2]> = OnceLock::new();

#[derive(Clone, PartialEq)]
pub struct Command {
    pub(crate) program: PathBuf,
    pub(crate) arguments: Vec<String>,
    /// Its working directory.
    pub(crate) folder: PathBuf,
    pub(crate) timeout: Option<Duration>,
}

pub(crate) fn name_for(input: &str) -> PathBuf {
    format!("<{input}>").into()
}

pub fn is_command(path: &Path) -> bool {
    matches!(path.as_os_str().as_encoded_bytes(), [b'<', .., b'>'])
}

/// No command starts without this call.
pub fn allow(commands: [BTreeMap<PathBuf, Command>; 2]) {
    ALLOWED.get_or_init(|| commands);
}

/// Dropping it kills the command.
pub(super) struct Running {
    child: Child,
    command: &'static Command,
    pub(super) deadline: Option<Instant>,
}

impl Running {
    /// Also returns the command's stdout.
    pub(super) fn start(name: &Path) -> io::Result<(Running, File)> {
        let allowed = |side: usize| ALLOWED.get()?[side].get(name);
        let (Some(command), Some(other)) = (allowed(0), allowed(1)) else {
            return Err(io::Error::other(
                "only `pasc run` starts a command; give this input a file, with `--input NAME=FILE`",
            ));
        };
        let mut builder = process::Command::new(&command.program);
        builder.args(&command.arguments);
        builder.stdin(Stdio::null()).stdout(Stdio::piped());
        builder.current_dir(Path::new(".").join(&command.folder));
        let mut child = builder.spawn().map_err(|error| {
            let (program, why) = (command.program.display(), reason(&error));
            io::Error::other(format!("`{program}` cannot be started: {why}"))
        })?;
        let stdout = child.stdout.take().ok_or(io::ErrorKind::BrokenPipe)?;
        let running = Running {
            child,
            command,
            deadline: command
                .timeout
                .and_then(|it| Instant::now().checked_add(it)),
        };
        if command != other
            || !builder
                .get_args()
                .eq(other.arguments.iter().map(OsStr::new))
        {
            pasc_console::exit::trap("corruption detected in a command; run the job again");
        }
        let stdout = cfg_select! {
            unix => Ok(std::os::fd::OwnedFd::from(stdout).into()),
            windows => Ok(std::os::windows::io::OwnedHandle::from(stdout).into()),
            _ => Err(io::Error::other(format!("{stdout:?} cannot be read on this platform"))),
        };
        stdout.map(|stdout| (running, stdout))
    }

    pub(super) fn check_time(&self) -> io::Result<()> {
        match self.deadline.zip(self.command.timeout) {
            Some((deadline, timeout)) if Instant::now() >= deadline => {
                let timeout = humantime::format_duration(timeout);
                Err(self.failure(&format!(
                    "has not finished within its `timeout` of {timeout}"
                )))
            }
            _ => Ok(()),
        }
    }

    /// Call this at the end of its output.
    pub(super) fn confirm_success(&mut self) -> io::Result<()> {
        let status = loop {
            if let Some(status) = self.child.try_wait()? {
                break status;
            }
            if interrupt::is_requested() {
                return Err(io::Error::other("interrupted"));
            }
            self.check_time()?;
            std::thread::sleep(POLL);
        };
        if status.success() {
            return Ok(());
        }
        Err(self.failure(&format!(
            "has failed ({status}), so its output may be incomplete"
        )))
    }

    fn failure(&self, text: &str) -> io::Error {
        io::Error::other(format!("`{}` {text}", self.command.program.display()))
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        // It has usually exited already.
        let _ = self.child.kill().and_then(|()| self.child.wait());
    }
}
