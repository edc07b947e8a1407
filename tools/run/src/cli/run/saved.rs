//! Runs a trace of a project with the options of its job or of its snapshot, for `pasc test` and for tests in Rust.

use super::describe::Request;
use super::{Context, NodeSupport, RunArgs, SavedState, recorded, run_reviewed, tools};
use crate::cli::inspect::InspectArgs;
use crate::cli::mode::ModeName;
use crate::compare::Effort;
use crate::coverage::Coverage;
use pasc_console::exit::{Code, Failed};
use pasc_console::report::{quoted, record};
use pasc_console::review::Review;
use pasc_job::describe::file::Changes;
use pasc_job::read::feed::Records;
use pasc_job::run::machine::Subject;
use pasc_vm::record::contents::Contents;
use std::cell::RefCell;
use std::path::Path;

pub struct SavedTrace<'a> {
    pub program: &'a Path,
    pub trace: &'a Path,
    pub expected: &'a Path,
    /// A job file and the index of a test in it. These then decide the program, the files and the options.
    pub job: Option<(&'a Path, usize)>,
}

impl SavedTrace<'_> {
    /// Compares the run with its file, or answers the question in `inspect`.
    pub(crate) fn run(&self, review: &Review, inspect: &InspectArgs) -> Result<Code, Failed> {
        self.run_with(&self.options()?, &self.context(review), &|request| {
            request.args.inspect = inspect.clone()
        })
    }

    /// Adds the lines that the trace runs. A build for coverage never decides whether a test passes.
    pub(crate) fn cover(&self, coverage: &RefCell<Coverage>) {
        let review = Review::new(false, false);
        let context = Context {
            transcript: Some(&RefCell::default()),
            coverage: Some(coverage),
            ..self.context(&review)
        };
        record(false, || {
            self.run_with(&self.options()?, &context, &|request| {
                request.args.coverage.enable()
            })
        })
        .0
        .ok();
    }

    /// For `assert_trace!`: runs in both modes, and compares with the unoptimised build. Without `--accept`, it ignores the options of a
    /// loose file, as `pasc run` does.
    pub fn check_thoroughly(&self, review: &Review) -> Result<Code, Failed> {
        let is_loose = recorded::header(self.expected).is_ok_and(|header| !header.is_exact());
        let options = if is_loose && !review.may_accept() {
            Vec::new()
        } else {
            self.options()?
        };
        let context = Context {
            effort: Effort::Bounded,
            ..self.context(review)
        };
        match self.run_with(&options, &context, &|request| request.args.compare = true)? {
            Code::Done => self.run_with(&options, &context, &|request| {
                request.job.args.protection.mode = vec![ModeName::Plain]
            }),
            code => Ok(code),
        }
    }

    /// What `--accept` would write below the first line, with these options. The file of expected outputs is not read.
    pub fn transcript(&self, options: &[String]) -> Result<String, Failed> {
        let transcript = RefCell::default();
        let review = Review::of_project(false, false, String::new());
        let context = Context {
            transcript: Some(&transcript),
            ..self.context(&review)
        };
        match record(false, || self.run_with(options, &context, &|_| {})) {
            (Ok(Code::Done), _) => Ok(transcript.take()),
            (Ok(code), said) => Err(Failed::new(
                code,
                said.trim_end().trim_start_matches("error: "),
            )),
            (Err(failed), said) => Err(Failed::new(failed.code, said + failed.text.plain())),
        }
    }

    /// Whether the program takes the options, and can read the first record.
    pub(crate) fn fits(&self) -> bool {
        let (read, _) = record(false, || {
            let request = self.request(&self.options()?)?;
            let programs = tools::programs(&request.job, crate::load::program)?;
            let plan = request.plan(&programs, ModeName::Plain, None)?;
            Records::open(&plan.reading, plan.subjects[0].whose())?
                .read()
                .map_err(Failed::from)
        });
        read.is_ok()
    }

    fn request(&self, options: &[String]) -> Result<Request, Failed> {
        let args = RunArgs {
            expect: Some(self.expected.to_owned()),
            ..RunArgs::default()
        };
        let Some((file, test)) = self.job else {
            let job = recorded::job(Some(self.program), self.trace, self.expected, options)?;
            return Ok(Request::of_job(args, job));
        };
        let changes = Changes {
            test: Some(test),
            ..Changes::default()
        };
        Request::of_file(args, file, changes)
    }

    fn options(&self) -> Result<Vec<String>, Failed> {
        if self.job.is_some() {
            return Ok(Vec::new());
        }
        recorded::options_for(self.trace, self.expected)
    }

    fn context<'a>(&self, review: &'a Review) -> Context<'a> {
        Context {
            command: Some(format!(
                "pasc test {}",
                quoted(&self.trace.to_string_lossy())
            )),
            ..Context::new(&NoNode, review)
        }
    }

    fn run_with(
        &self,
        options: &[String],
        context: &Context,
        adjust: &dyn Fn(&mut Request),
    ) -> Result<Code, Failed> {
        pasc_traces::inputs::release(self.expected);
        let parse = || {
            let mut request = self.request(options)?;
            adjust(&mut request);
            Ok::<_, Failed>(request)
        };
        run_reviewed([&parse()?, &parse()?], context)
    }
}

/// For a binary without the code of a node. No option that a file records needs that code.
pub struct NoNode;

impl NoNode {
    /// `lack` continues a sentence about `pasc-run`.
    pub fn needs_pasc(lack: &str) -> Failed {
        Failed::usage(format!(
            "`pasc-run` {lack}; install the full `pasc` command with `cargo install --locked --path .`"
        ))
    }
}

impl NodeSupport for NoNode {
    fn read_state(&self, _: &SavedState, _: &mut Subject) -> Result<Contents, Failed> {
        Err(NoNode::needs_pasc("has no `--from`"))
    }

    fn check_cluster_file(&self, _: &Path) -> Result<(), Failed> {
        Err(NoNode::needs_pasc("cannot check cluster files"))
    }
}
