//! Runs tests once more, on builds that say more about them. Such a build never decides whether a test passes.

use crate::cli::mode::ModeName;
use crate::coverage::Coverage;
use crate::load;
use crate::test::{FailedTest, Spares, run_script};
use pasc_console::exit::{Code, Failed};
use pasc_lang::testing::Extras;
use pasc_lang::{Compiled, Diagnostic, SourceFile};
use pasc_vm::extension::observer;
use std::cell::OnceCell;

pub(super) struct Rerun<'a> {
    source: &'a SourceFile,
    own: &'a str,
    optimises: bool,
    with_sides: OnceCell<Option<Compiled>>,
}

impl<'a> Rerun<'a> {
    pub(super) fn new(source: &'a SourceFile, own: &'a str, optimises: bool) -> Self {
        Rerun {
            source,
            own,
            optimises,
            with_sides: OnceCell::new(),
        }
    }

    /// The failure of the test with this number, with both sides of its comparison.
    pub(super) fn explain(
        &self,
        test: usize,
        failed: FailedTest,
        modes: &[ModeName],
    ) -> FailedTest {
        let built = self.with_sides.get_or_init(|| {
            self.build(Extras {
                sides: true,
                ..Extras::default()
            })
            .ok()
        });
        let again = built.as_ref().and_then(|it| {
            run_script(
                &it.program,
                &it.tests[test],
                self.own,
                modes,
                &mut Spares::default(),
            )
            .1
        });
        again
            .filter(|it| it.line == failed.line && failed.code == Code::Found)
            .unwrap_or(failed)
    }

    /// Adds the lines that the tests run whose names contain `filter`.
    pub(super) fn cover(&self, filter: &str, coverage: &mut Coverage) -> Result<(), Failed> {
        let built = self
            .build(Extras {
                coverage: true,
                ..Extras::default()
            })
            .map_err(|found| load::refused(&found, self.source))?;
        let ((), observed) = observer::collect(|| {
            let mut spares = Spares::default();
            for test in built.tests.iter().filter(|it| it.name.contains(filter)) {
                run_script(
                    &built.program,
                    test,
                    self.own,
                    &[ModeName::Plain],
                    &mut spares,
                );
            }
        });
        coverage.add(&built.program, &observed.reached);
        Ok(())
    }

    fn build(&self, extras: Extras) -> Result<Compiled, Vec<Diagnostic>> {
        let mut built = super::build::compile(self.source, self.optimises, extras)?;
        self.source.name_files(&mut built.program);
        Ok(built)
    }
}
