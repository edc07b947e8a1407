//! Runs a trace of a project with the options that its file of expected outputs has recorded, for `pasc test` and for tests in Rust.

use super::{Context, NodeSupport, RunArgs, SavedState, recorded, run_reviewed};
use crate::cli::inspect::InspectArgs;
use crate::cli::mode::ModeName;
use crate::coverage::Coverage;
use crate::process::Subject;
use crate::run::Transcript;
use pasc_compare::Effort;
use pasc_console::exit::{Code, Failed};
use pasc_console::report::{quoted, record};
use pasc_console::review::Review;
use pasc_snapshots::expected::Format;
use pasc_vm::record::contents::Contents;
use std::cell::RefCell;
use std::path::Path;

pub struct SavedTrace<'a> {
    pub program: &'a Path,
    pub trace: &'a Path,
    pub expected: &'a Path,
}

impl SavedTrace<'_> {
    /// Compares the run with its file, or answers the question in `inspect`.
    pub(crate) fn run(&self, review: &Review, inspect: &InspectArgs) -> Result<Code, Failed> {
        self.run_with(&self.options()?, &self.context(review), &|args| {
            args.inspect = inspect.clone()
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
            self.run_with(&self.options()?, &context, &|args| args.coverage.enable())
        })
        .0
        .ok();
    }

    /// For `assert_trace!`: runs in both modes, and compares with the unoptimised build. Without `--accept`, it ignores the options of a
    /// loose file, as earlier releases did.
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
        match self.run_with(&options, &context, &|args| args.compare = true)? {
            Code::Done => self.run_with(&options, &context, &|args| {
                args.mode = vec![ModeName::Plain]
            }),
            code => Ok(code),
        }
    }

    /// What `--accept` would write below the first line, with these options. The file of expected outputs is not read.
    pub fn transcript(&self, options: &[String], format: Format) -> Result<String, Failed> {
        let transcript = RefCell::new(Transcript {
            format,
            text: String::new(),
        });
        let review = Review::of_project(false, false, String::new());
        let context = Context {
            transcript: Some(&transcript),
            ..self.context(&review)
        };
        match record(false, || self.run_with(options, &context, &|_| {})) {
            (Ok(Code::Done), _) => Ok(transcript.take().text),
            (Ok(code), said) => Err(Failed::new(
                code,
                said.trim_end().trim_start_matches("error: "),
            )),
            (Err(failed), said) => Err(Failed::new(failed.code, said + &failed.text)),
        }
    }

    fn options(&self) -> Result<Vec<String>, Failed> {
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
        adjust: &dyn Fn(&mut RunArgs),
    ) -> Result<Code, Failed> {
        pasc_traces::inputs::release(self.expected);
        let parse = || {
            let mut args =
                recorded::arguments(Some(self.program), self.trace, self.expected, options)?;
            adjust(&mut args);
            Ok::<_, Failed>(args)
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
    fn use_two_cores(&self) -> Result<(), Failed> {
        Err(NoNode::needs_pasc("has no `--two-cores`"))
    }

    fn read_state(&self, _: &SavedState, _: &mut Subject) -> Result<Contents, Failed> {
        Err(NoNode::needs_pasc("has no `--from`"))
    }

    fn check_cluster_file(&self, _: &Path) -> Result<(), Failed> {
        Err(NoNode::needs_pasc("cannot check cluster files"))
    }
}
