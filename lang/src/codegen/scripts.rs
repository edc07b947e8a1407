//! Generates the probes of tests, and converts between scripts and the released [`TestCase`], which has fewer kinds of steps.

use std::sync::Arc;

use pasc_vm::program::{HandlerId, HandlerKind};

use super::generator::Generator;
use super::test_cases::{Expected, Step, StepKind, TestCase};
use crate::resolve::Files;
use crate::source::Lines;
use crate::typed::TestProbe;
use crate::typed::script::{self, Action, Assertion, Operand, ProbeId};

/// A compiled test.
#[derive(Debug)]
pub struct Script {
    /// Its name and settings.
    pub case: TestCase,
    pub steps: Vec<script::Step>,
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
        let unsupported = || StepKind::Assert {
            probe: HandlerId(u32::MAX),
            text: "this step is run by `pasc test`".to_string(),
        };
        let released = |step: &script::Step| Step {
            span: step.span,
            line: lines.line(step.span.start),
            kind: released(&step.action, first_probe).unwrap_or_else(unsupported),
        };
        let uses: Arc<[_]> = self.module.probe_uses.as_slice().into();
        let tests = self.module.tests.iter().map(|test| Script {
            case: TestCase {
                name: test.title.clone(),
                span: test.span,
                line: lines.line(test.span.start),
                params: test.with.clone(),
                own: test.own.clone(),
                steps: test.steps.iter().map(released).collect(),
            },
            steps: test.steps.clone(),
            first_probe,
            uses: uses.clone(),
        });
        tests.collect()
    }
}

fn released(action: &Action, first_probe: u32) -> Option<StepKind> {
    let handler = |probe: ProbeId| HandlerId(first_probe + probe.0);
    let expected = |it: &script::Expected| {
        Some(Expected {
            message: it.message,
            probe: it.probe.map(handler),
            fields: it.fields.clone(),
            to: match &it.to {
                Some(Operand::Computed(_)) => return None,
                Some(Operand::Constant(to)) => Some(to.clone()),
                None => None,
            },
        })
    };
    Some(match action {
        Action::Start => StepKind::Start,
        Action::Send(probe, Operand::Constant(from)) => StepKind::Send {
            probe: handler(*probe),
            from: from.clone(),
        },
        Action::Expect(one, None) => StepKind::Expect(expected(one)?),
        Action::ExpectUnordered(all) => {
            StepKind::ExpectUnordered(all.iter().map(expected).collect::<Option<_>>()?)
        }
        Action::ExpectNothing => StepKind::ExpectNothing,
        Action::Advance(Operand::Constant(micros)) => StepKind::Advance { micros: *micros },
        Action::Assert(it) => StepKind::Assert {
            probe: handler(it.probe),
            text: it.text.clone(),
        },
        // The probe results in `true` unless it fails.
        Action::Evaluate(name, probe) => StepKind::Assert {
            probe: handler(*probe),
            text: format!("let {name}"),
        },
        _ => return None,
    })
}

fn action(kind: &StepKind) -> Action {
    let expected = |it: &Expected| script::Expected {
        message: it.message,
        probe: it.probe.map(|it| ProbeId(it.0)),
        fields: it.fields.clone(),
        to: it.to.clone().map(Operand::Constant),
    };
    match kind {
        StepKind::Start => Action::Start,
        StepKind::Send { probe, from } => {
            Action::Send(ProbeId(probe.0), Operand::Constant(from.clone()))
        }
        StepKind::Expect(one) => Action::Expect(expected(one), None),
        StepKind::ExpectUnordered(all) => {
            Action::ExpectUnordered(all.iter().map(expected).collect())
        }
        StepKind::ExpectNothing => Action::ExpectNothing,
        StepKind::Advance { micros } => Action::Advance(Operand::Constant(*micros)),
        StepKind::Assert { probe, text } => Action::Assert(Assertion {
            probe: ProbeId(probe.0),
            text: text.clone(),
            message: None,
            sides: None,
        }),
    }
}

impl Script {
    pub fn of(case: &TestCase) -> Script {
        let steps = case.steps.iter().map(|it| script::Step {
            span: it.span,
            action: action(&it.kind),
        });
        Script {
            case: TestCase {
                name: case.name.clone(),
                params: case.params.clone(),
                own: case.own.clone(),
                steps: Vec::new(),
                ..*case
            },
            steps: steps.collect(),
            first_probe: 0,
            uses: Arc::default(),
        }
    }

    pub fn handler(&self, probe: ProbeId) -> HandlerId {
        HandlerId(self.first_probe + probe.0)
    }

    /// The variables of the test that a probe uses.
    pub fn uses(&self, probe: ProbeId) -> &[String] {
        self.uses.get(probe.0 as usize).map_or(&[], Vec::as_slice)
    }
}
