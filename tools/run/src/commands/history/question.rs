//! `--explain` and `--changes` for the kept runs of a job. Each run's program is built again from the source in its copy.

use crate::cli::inspect::InspectArgs;
use crate::compare::Effort;
use crate::load::{self, Build};
use crate::run::{Question, Selector, Snapshots, Tools, When, run_watched};
use pasc_console::duties::{self, Duty};
use pasc_console::exit::{Code, Failed};
use pasc_console::report::{record, say};
use pasc_console::review::Review;
use pasc_job::books::commands::{self, Books};
use pasc_job::books::history::{Run, Timeline};
use pasc_job::books::resume::Start;
use pasc_job::describe::plan::Plan;
use pasc_vm::Program;
use pasc_vm::extension::observer;
use std::path::Path;

struct Inquiry {
    question: Question,
    /// The only run to look at.
    run: Option<u64>,
    /// The last build, after the SHA-256 of its program.
    built: Option<(String, Option<Program>)>,
    answers: u64,
    /// Why a run had no answer.
    refusal: Option<Failed>,
}

pub(super) fn ask(
    books: &Books,
    timelines: &[Timeline; 2],
    args: &InspectArgs,
    run: Option<u64>,
) -> Result<(), Failed> {
    let Some(question) = args.question(&[]) else {
        return Ok(());
    };
    if let (Question::Explain(selector), None) = (&question, run)
        && !matches!(selector, Selector::Line(Some(_), _))
    {
        return Err(Failed::usage(
            "name the file too, as in `--explain FILE:LINE`; or name the run, as in `pasc history show N --explain LINE`",
        ));
    }
    load::keep_debug();
    load::hide_warnings();
    let mut inquiry = Inquiry {
        question,
        run,
        built: None,
        answers: 0,
        refusal: None,
    };
    commands::ask(books, timelines, &mut inquiry)?;
    if inquiry.answers == 0 {
        let kept = timelines[0].kept();
        let unknown = || {
            Failed::usage(format!(
                "no kept run has an answer; the history keeps {kept}, and `pasc history` lists their files"
            ))
        };
        return Err(inquiry.refusal.unwrap_or_else(unknown));
    }
    duties::tick_off_if(Duty::History, |_| inquiry.answers > 0);
    Ok(())
}

impl Inquiry {
    fn compile(&self, run: &Run, program: &Program) -> Result<Program, Failed> {
        let (path, source) = (Path::new(&run.program), load::sources::of_built(program));
        match &self.question {
            Question::Changes(_, watched) if watched.starts_with(crate::state::TIMER) => {
                Ok(program.clone())
            }
            Question::Changes(_, watched) => load::watched(path, source, Build::Optimised, watched),
            Question::Explain(_) => load::covered(path, &source, Build::Optimised),
        }
    }
}

impl commands::Question for Inquiry {
    fn is_about(&self, run: &Run) -> bool {
        match (&self.question, self.run) {
            (_, Some(only)) => run.number == only,
            (Question::Explain(Selector::Line(Some(name), _)), None) => {
                let mut files = run.inputs.iter().flat_map(|input| &input.files);
                files.any(|file| Path::new(&file.file).ends_with(name.trim_start_matches("./")))
            }
            _ => true,
        }
    }

    /// An early version of the program may lack the variable.
    fn build(&mut self, run: &Run, program: &Program) -> Result<Option<Program>, Failed> {
        if self
            .built
            .as_ref()
            .is_none_or(|(sha256, _)| *sha256 != run.program_sha256)
        {
            let built = match self.compile(run, program) {
                Err(failed) if failed.code == Code::Usage => {
                    say(format!(
                        "note: the program of run {} has no such path",
                        run.number
                    ));
                    self.refusal = Some(failed);
                    None
                }
                built => Some(built?),
            };
            self.built = Some((run.program_sha256.clone(), built));
        }
        Ok(self.built.as_ref().and_then(|(_, program)| program.clone()))
    }

    fn ask(&mut self, run: &Run, plans: &[Plan; 2], start: Start) -> Result<(), Failed> {
        let review = Review::new(false, false);
        let snapshots = Snapshots {
            review: &review,
            options: Vec::new(),
            command: None,
            transcript: None,
        };
        let tools = Tools {
            flips: &[],
            builds: &[],
            effort: Effort::Unbounded,
            expect: None,
            snapshots: &snapshots,
            question: Some(&self.question),
            shows_first_value: self.answers == 0,
            invariants: When::Never,
            defers_interrupt: false,
        };
        let (code, said) = record(false, || {
            observer::collect(|| run_watched(plans, start, &tools)).0
        });
        let error = said
            .split_once("error: ")
            .map_or(&*said, |(_, error)| error)
            .trim_end();
        let failed = |code| Failed::new(code, format!("run {}: {error}", run.number));
        match code? {
            Code::Done => self.answers += 1,
            // The line may belong to another run.
            Code::Usage => self.refusal = Some(failed(Code::Usage)),
            code => return Err(failed(code)),
        }
        Ok(())
    }
}
