//! Starts the command in the sandbox, and collects what it prints.

#![allow(
    unsafe_code,
    reason = "limits are set between `fork` and `exec`, and nix has no `wait4`"
)]

use super::Settings;
use crate::native::error::NativeError;
use crate::native::sandbox;
use nix::errno::Errno;
use nix::libc;
use nix::sys::memfd::{MFdFlags, memfd_create};
use nix::sys::resource::{Resource, setrlimit};
use nix::sys::signal::{Signal, kill};
use nix::sys::wait::WaitStatus;
use nix::unistd::Pid;
use seccompiler::BpfProgram;
use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, Read, Seek, Write};
use std::os::unix::process::CommandExt;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

/// The limits of a run without a fault.
const MAX_OUTPUT_BYTES: u64 = 256 << 20;
const MAX_PROCESSOR_SECONDS: u64 = 60;
/// A run with a fault hangs if it takes this many times as long as one without.
const SLOWDOWN: u32 = 10;

pub(super) struct Launcher<'s> {
    settings: &'s Settings,
    filter: BpfProgram,
    output_bytes: u64,
    processor_seconds: u64,
}

pub(super) struct Process {
    pub(super) id: Pid,
    end: Option<WaitStatus>,
    /// Up to its last stop, or its end.
    processor_time: Duration,
    /// The parts of the run that are over.
    parts: Vec<Length>,
    part_start: Instant,
}

/// How long a part of a run has taken.
pub(super) struct Length {
    pub(super) took: Duration,
    pub(super) processor_time: Duration,
}

impl Process {
    /// Waits for its next stop, or for its end.
    pub(super) fn wait(&mut self) -> nix::Result<WaitStatus> {
        if let Some(status) = self.end {
            return Ok(status);
        }
        let mut raw = 0;
        // SAFETY: the structure has only integers, for which zero is valid.
        let mut usage: libc::rusage = unsafe { std::mem::zeroed() };
        // SAFETY: both pointers are valid for the kernel to write to.
        Errno::result(unsafe {
            libc::wait4(
                self.id.as_raw(),
                &raw mut raw,
                libc::WUNTRACED,
                &raw mut usage,
            )
        })?;
        let status = WaitStatus::from_raw(self.id, raw)?;
        let times = [usage.ru_utime, usage.ru_stime];
        let micros = times.map(|time| time.tv_sec * 1_000_000 + time.tv_usec);
        self.processor_time = Duration::from_micros((micros[0] + micros[1]).cast_unsigned());
        if let WaitStatus::Exited(..) | WaitStatus::Signaled(..) = status {
            self.end = Some(status);
        }
        Ok(status)
    }

    /// Waits until the present part of the run is over, and starts the next one.
    fn finish_part(&mut self) -> nix::Result<()> {
        self.wait()?;
        let earlier = self.parts.iter().map(|part| part.processor_time).sum();
        self.parts.push(Length {
            took: self.part_start.elapsed(),
            processor_time: self.processor_time.saturating_sub(earlier),
        });
        self.part_start = Instant::now();
        match self.end {
            Some(_) => Ok(()),
            None => kill(self.id, Signal::SIGCONT),
        }
    }

    fn finish(&mut self) -> nix::Result<WaitStatus> {
        while !self.has_ended() {
            self.finish_part()?;
        }
        self.wait()
    }

    pub(super) fn has_ended(&self) -> bool {
        self.end.is_some()
    }

    pub(super) fn kill(&self) {
        if !self.has_ended() {
            // If this fails, the run only takes longer.
            let _ = kill(self.id, Signal::SIGKILL);
        }
    }
}

pub(super) struct Ended {
    pub(super) status: WaitStatus,
    pub(super) stdout: Vec<u8>,
    /// The results, by their names.
    pub(super) files: BTreeMap<String, Vec<u8>>,
    /// Only for reports.
    pub(super) stderr: String,
    pub(super) took: Duration,
    pub(super) parts: Vec<Length>,
}

impl Ended {
    pub(super) fn code(&self) -> Option<i32> {
        match self.status {
            WaitStatus::Exited(_, code) => Some(code),
            _ => None,
        }
    }

    pub(super) fn ending(&self) -> String {
        match self.status {
            WaitStatus::Exited(_, code) => format!("exit code {code}"),
            WaitStatus::Signaled(_, signal, _) => format!("signal {signal}"),
            other => format!("{other:?}"),
        }
    }
}

impl<'s> Launcher<'s> {
    pub(super) fn new(settings: &'s Settings) -> Result<Launcher<'s>, NativeError> {
        Ok(Launcher {
            settings,
            filter: sandbox::filter().map_err(NativeError::system("confine the run"))?,
            output_bytes: MAX_OUTPUT_BYTES,
            processor_seconds: MAX_PROCESSOR_SECONDS,
        })
    }

    pub(super) fn limit_by(&mut self, reference: &Ended) {
        let saved: usize = reference.files.values().map(Vec::len).sum();
        self.output_bytes =
            2 * (reference.stdout.len() + reference.stderr.len() + saved) as u64 + (1 << 20);
        self.processor_seconds = (reference.took * SLOWDOWN).as_secs() + 1;
    }

    /// Runs the command to its end, and calls `meanwhile` once the part with this index has started.
    pub(super) fn run<T>(
        &self,
        part: usize,
        meanwhile: impl FnOnce(&mut Process) -> T,
    ) -> Result<(Ended, T), NativeError> {
        let file = || {
            memfd_create("pasc", MFdFlags::MFD_CLOEXEC)
                .map(File::from)
                .map_err(NativeError::system("create a file"))
        };
        let files = [file()?, file()?];
        let child = self.spawn(&files).map_err(|error| {
            NativeError::Executable(self.settings.executable.display().to_string(), error.kind())
        })?;
        self.follow(child, files, part, meanwhile)
            .map_err(NativeError::system("follow the run"))
    }

    fn spawn(&self, [stdout, stderr]: &[File; 2]) -> io::Result<Child> {
        let mut command = Command::new(&self.settings.executable);
        command
            .args(&self.settings.arguments)
            .stdin(Stdio::piped())
            .stderr(stderr.try_clone()?);
        command.stdout(match self.settings.piped_input {
            Some(_) => Stdio::piped(),
            None => stdout.try_clone()?.into(),
        });
        let bytes = self.output_bytes;
        let seconds = self.processor_seconds;
        let limit = move || {
            setrlimit(Resource::RLIMIT_FSIZE, bytes, bytes)?;
            setrlimit(Resource::RLIMIT_CPU, seconds, seconds + 1)?;
            nix::unistd::alarm::set(seconds as u32 * SLOWDOWN);
            Ok(())
        };
        // SAFETY: the closure only makes system calls; it neither allocates nor locks.
        unsafe { command.pre_exec(limit) };
        sandbox::confine(&mut command, &self.filter);
        command.env(pasc_console::pause::VARIABLE, "1").spawn()
    }

    fn follow<T>(
        &self,
        child: Child,
        [stdout, stderr]: [File; 2],
        part: usize,
        meanwhile: impl FnOnce(&mut Process) -> T,
    ) -> io::Result<(Ended, T)> {
        let started = Instant::now();
        let mut process = Process {
            id: Pid::from_raw(child.id().cast_signed()),
            end: None,
            processor_time: Duration::ZERO,
            parts: Vec::new(),
            part_start: started,
        };
        let (result, status) = std::thread::scope(|scope| {
            if let (Some(input), Some(mut to), Some(from)) =
                (&self.settings.piped_input, child.stdin, child.stdout)
            {
                // This fails if the run stops early, which the judge sees anyway.
                scope.spawn(move || to.write_all(input));
                scope.spawn(|| io::copy(&mut from.take(self.output_bytes), &mut &stdout));
            }
            let reached = (0..part).try_for_each(|_| process.finish_part());
            (meanwhile(&mut process), reached.and(process.finish()))
        });
        let ended = Ended {
            took: started.elapsed(),
            parts: process.parts,
            status: status?,
            stdout: without_failure_line(contents(stdout)?),
            files: if self.settings.writes_files {
                take_files()?
            } else {
                BTreeMap::new()
            },
            stderr: String::from_utf8_lossy(&contents(stderr)?).into_owned(),
        };
        Ok((ended, result))
    }
}

fn contents(mut file: File) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    file.rewind()?;
    file.read_to_end(&mut bytes)?;
    Ok(bytes)
}

/// Reads the results and removes their folder. A hidden file, or an unfinished entry of a history, is a draft that a crash has left.
fn take_files() -> io::Result<BTreeMap<String, Vec<u8>>> {
    let folder = super::scratch_folder();
    let mut files = BTreeMap::new();
    if !folder.exists() {
        return Ok(files);
    }
    let mut unread = vec![folder.clone()];
    while let Some(inner) = unread.pop() {
        for entry in inner.read_dir()? {
            let entry = entry?;
            let path = entry.path();
            let name = path
                .strip_prefix(&folder)
                .unwrap_or(&path)
                .to_string_lossy();
            if entry.file_type()?.is_dir() {
                unread.push(entry.path());
            } else if !entry.file_name().to_string_lossy().starts_with('.')
                && !name.ends_with(".unfinished")
            {
                files.insert(name.into_owned(), content(&path));
            }
        }
    }
    fs::remove_dir_all(folder)?;
    Ok(files)
}

/// A history's copy is named after its content, and a fault in the compressor may find another way to write that.
fn content(path: &std::path::Path) -> Vec<u8> {
    let bytes = fs::read(path).unwrap_or_default();
    let name = path.file_stem().unwrap_or_default().to_string_lossy();
    match pasc_job::books::history::is_sound(&mut &bytes[..], &name) {
        Ok(true) => b"a sound copy".to_vec(),
        _ => bytes,
    }
}

/// The line with which a failed run ends its stdout is no output.
fn without_failure_line(mut stdout: Vec<u8>) -> Vec<u8> {
    let outputs = stdout.strip_suffix(pasc_traces::FAILURE_LINE.as_bytes());
    stdout.truncate(outputs.unwrap_or(&stdout).len());
    stdout
}
