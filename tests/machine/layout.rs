//! Which layout of memory a program gets.

use pasc_host::compact::Origin;
use pasc_host::config::ModeName;
use pasc_host::machine::Machine;
use pasc_host::revision::Revision;
use pasc_lang::SourceFile;
use pasc_vm::process::{Batch, Input, Options};
use pasc_vm::{Program, timer};

/// Short lists take less memory than they did in `f147907`.
fn program(variables: &str) -> Program {
    let text = format!(
        "state {{ {variables}, lists: list<list<int>> }}\non start {{ for i in 0..100 {{ lists.push([i]) }} }}"
    );
    pasc_lang::compile(&SourceFile::new("p.pasc", text))
        .unwrap()
        .program
}

fn used_words(program: &Program) -> u64 {
    let mut machine =
        Machine::start(ModeName::Hardened, program, &Options::reproducible("p")).unwrap();
    machine.handle(
        Input::new(1, 0, &timer::start_input()),
        &mut Batch::default(),
    );
    machine.usage().used
}

#[test]
fn the_revision_decides_on_the_layout_and_the_names_of_variables_do_not() {
    let current = used_words(&program("a: int = 0, b: int = 0"));
    for variables in [
        "pasc_version: int = 0, b: int = 0",
        "pasc_version: int = 0, pasc_shift: int = 0",
    ] {
        let origin = Origin {
            program: program(variables),
            mode: ModeName::Hardened,
            options: Options::reproducible("p"),
        };
        let mut version = pasc_core::service::offered_version(&origin).unwrap();
        assert_eq!(
            used_words(&version.clone().into_executable()),
            current,
            "{variables}"
        );
        version.revision = Revision::SingleCalls;
        assert!(
            used_words(&version.into_executable()) > current,
            "{variables}"
        );
    }
}
