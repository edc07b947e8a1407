//! Generates the probes of tests, which come after the program's own handlers.

use std::sync::Arc;

use pasc_vm::Value;
use pasc_vm::program::{HandlerId, HandlerKind};

use super::generator::Generator;
use crate::resolve::Files;
use crate::source::{Lines, Span};
use crate::typed::TestProbe;
use crate::typed::script::{ProbeId, Step};

/// A compiled test.
#[derive(Debug)]
pub struct Script {
    pub name: String,
    pub span: Span,
    /// The line on which it begins.
    pub line: u32,
    /// Values of parameters that differ from their defaults.
    pub params: Vec<(String, Value)>,
    /// The process's own address, if the test gives it one.
    pub own: Option<String>,
    pub steps: Vec<Step>,
    first_probe: u32,
    uses: Arc<[Vec<String>]>,
}

impl Generator<'_> {
    pub(super) fn tests(&mut self, files: &Files) -> Vec<Script> {
        let first_probe = self.handlers.len() as u32;
        for probe in &self.module.probes {
            match probe {
                TestProbe::Plain(probe) => _ = self.probe(probe, HandlerKind::Probe),
                TestProbe::WithVariables(handler) => self.handler(handler),
            }
        }
        let lines = Lines::new(&files.source.text);
        let uses: Arc<[_]> = self.module.probe_uses.as_slice().into();
        let tests = self.module.tests.iter().map(|test| Script {
            name: test.title.clone(),
            span: test.span,
            line: lines.line(test.span.start),
            params: test.with.clone(),
            own: test.own.clone(),
            steps: test.steps.clone(),
            first_probe,
            uses: uses.clone(),
        });
        tests.collect()
    }
}

impl Script {
    pub fn handler(&self, probe: ProbeId) -> HandlerId {
        HandlerId(self.first_probe + probe.0)
    }

    /// The variables of the test that a probe uses.
    pub fn uses(&self, probe: ProbeId) -> &[String] {
        self.uses.get(probe.0 as usize).map_or(&[], Vec::as_slice)
    }
}
