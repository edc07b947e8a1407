//! Compares a run with the reference run, by stdout, the result files and the exit code alone. A file must be whole or absent.

use super::process::Ended;
use nix::sys::signal::Signal;
use nix::sys::wait::WaitStatus;

const TRAP_CODE: i32 = 4;
/// pasc itself has no higher exit code. A panic exits 101, and a failure of the dynamic linker 127.
const LAST_CODE: i32 = 6;
/// A report shows this many bytes on each side of the first difference.
const CONTEXT_BYTES: usize = 100;

/// What a user sees after a fault, from the best to the worst.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Outcome {
    Masked,
    Detected,
    Crashed,
    Hung,
    OtherError,
    WrongThenStopped,
    Missing,
    Wrong,
}

impl Outcome {
    /// Each with its name and its meaning.
    pub const ALL: [(Outcome, &str, &str); 8] = [
        (Outcome::Masked, "masked", "the same output and exit code"),
        (
            Outcome::Detected,
            "detected",
            "exit code 4; the output so far is right",
        ),
        (
            Outcome::Crashed,
            "crashed",
            "a signal or a panic; the output so far is right",
        ),
        (
            Outcome::Hung,
            "hung",
            "timed out; the output so far is right",
        ),
        (
            Outcome::OtherError,
            "other-error",
            "another error; the output so far is right",
        ),
        (
            Outcome::WrongThenStopped,
            "wrong-then-stopped",
            "wrong output, and then an error",
        ),
        (
            Outcome::Missing,
            "missing",
            "the output ends early, without an error",
        ),
        (Outcome::Wrong, "wrong", "wrong output, without an error"),
    ];

    pub fn name(self) -> &'static str {
        Outcome::ALL[self as usize].1
    }

    pub fn is_failure(self) -> bool {
        self >= Outcome::WrongThenStopped
    }
}

pub(super) fn outcome(reference: &Ended, run: &Ended) -> Outcome {
    let is_right_so_far =
        reference.stdout.starts_with(&run.stdout) && wrong_files(reference, run).next().is_none();
    let is_whole = run.stdout == reference.stdout && run.files == reference.files;
    let seems_normal = run.code() == reference.code() || run.code() == Some(0);
    match run.status {
        _ if run.code() == reference.code() && is_whole => Outcome::Masked,
        _ if seems_normal && is_right_so_far && !is_whole => Outcome::Missing,
        _ if seems_normal => Outcome::Wrong,
        _ if !is_right_so_far => Outcome::WrongThenStopped,
        WaitStatus::Exited(_, TRAP_CODE) => Outcome::Detected,
        WaitStatus::Exited(_, ..=LAST_CODE) => Outcome::OtherError,
        WaitStatus::Signaled(_, Signal::SIGXCPU | Signal::SIGALRM, _) => Outcome::Hung,
        _ => Outcome::Crashed,
    }
}

fn wrong_files<'r>(reference: &Ended, run: &'r Ended) -> impl Iterator<Item = &'r String> {
    let names = run.files.keys();
    names.filter(move |name| reference.files.get(*name) != run.files.get(*name))
}

/// How a run ended, and its first wrong line.
pub(super) fn difference(reference: &Ended, run: &Ended) -> String {
    let [expected, found] = [reference, run]
        .map(|ended| Vec::from_iter(ended.stdout.split_inclusive(|byte| *byte == b'\n')));
    let mut text = format!(
        "{} after {} of {} lines",
        run.ending(),
        found.len(),
        expected.len()
    );
    if let Some(error) = run.stderr.lines().find(|line| line.starts_with("error")) {
        text += &format!(": {}", error.escape_debug());
    }
    text.extend(
        wrong_files(reference, run).map(|name| format!("\nthe file for {name:?} is wrong")),
    );
    let mut wrong = (0..found.len()).filter(|index| expected.get(*index) != found.get(*index));
    if let Some(first) = wrong.next() {
        let expected = expected.get(first).copied().unwrap_or_default();
        let same = expected
            .iter()
            .zip(found[first])
            .take_while(|(left, right)| left == right)
            .count();
        let shown = |line: &[u8]| {
            let part =
                &line[same.saturating_sub(CONTEXT_BYTES)..line.len().min(same + CONTEXT_BYTES)];
            String::from_utf8_lossy(part.trim_ascii_end()).replace(char::is_control, "\u{fffd}")
        };
        text += &format!(
            "\nwrong are line {} and {} more\n- {}\n+ {}",
            first + 1,
            wrong.count(),
            shown(expected),
            shown(found[first])
        );
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ended(code: i32, stdout: &str) -> Ended {
        Ended {
            status: WaitStatus::Exited(nix::unistd::Pid::this(), code),
            stdout: stdout.into(),
            files: Default::default(),
            stderr: String::new(),
            took: Default::default(),
            parts: Vec::new(),
        }
    }

    #[test]
    fn a_file_must_be_whole_or_absent_with_an_error() {
        let with = |code, text: Option<&str>| Ended {
            files: text
                .map(|text| ("Total".to_owned(), text.into()))
                .into_iter()
                .collect(),
            ..ended(code, "")
        };
        for (code, text, expected) in [
            (0, Some("a\nb\n"), Outcome::Masked),
            (4, None, Outcome::Detected),
            (4, Some("a\n"), Outcome::WrongThenStopped),
            (0, None, Outcome::Missing),
            (0, Some("a\n"), Outcome::Wrong),
        ] {
            assert_eq!(
                outcome(&with(0, Some("a\nb\n")), &with(code, text)),
                expected
            );
        }
    }

    #[test]
    fn only_the_whole_output_or_a_right_beginning_with_an_error_passes() {
        for (usual_code, code, stdout, expected) in [
            (0, 0, "a\nb\n", Outcome::Masked),
            (0, 4, "a\n", Outcome::Detected),
            (0, 101, "", Outcome::Crashed),
            (0, 5, "a\n", Outcome::OtherError),
            (0, 4, "b\n", Outcome::WrongThenStopped),
            (0, 0, "a\n", Outcome::Missing),
            (3, 3, "a\n", Outcome::Missing),
            (0, 0, "a\nb\nb\n", Outcome::Wrong),
            (3, 0, "a\nb\n", Outcome::Wrong),
        ] {
            assert_eq!(
                outcome(&ended(usual_code, "a\nb\n"), &ended(code, stdout)),
                expected
            );
        }
    }
}
