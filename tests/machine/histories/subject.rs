//! The real thing that a history is run on: the replica of a service, or a process that converts its state when it starts.

use super::versions::FACTOR;
use crate::machine::bench::message;
use pasc_backup::data;
use pasc_core::service::{module, saved, switch};
use pasc_host::compact::Origin;
use pasc_host::config::ModeName;
use pasc_host::machine::{End, Machine};
use pasc_lang::SourceFile;
use pasc_vm::process::loader::Loader;
use pasc_vm::process::{Batch, Input, Options};
use pasc_vm::record::contents::Contents;
use pasc_vm::record::stream::Image;
use pasc_vm::upgrade::{Ancestry, Plan};
use pasc_vm::verify::Verified;
use pasc_vm::{Program, Value};
use std::path::Path;

pub(super) struct Subject {
    pub(super) machine: Machine,
    /// What it was last started with.
    origin: Origin,
}

pub(super) fn compile(source: &str, is_service: bool) -> Program {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("servers/paxos/service");
    let text = match is_service {
        true => module::with_use(source, module::FILES[0]),
        false => source.to_owned(),
    };
    let file = SourceFile::new("shop.pasc", text)
        .with_used_files(|it| std::fs::read_to_string(folder.join(it)).ok());
    let mut program =
        pasc_lang::compile_once(&file, false).unwrap_or_else(|it| panic!("{it:?}\n{source}"));
    program.digest = Some(program.identity());
    program
}

fn origin(program: &Program, has_flags: bool) -> Origin {
    // The address of a replica is that of its service, followed by the member's id.
    let is_service = pasc_core::service::is_replicated(program);
    let mut options = Options::reproducible(if is_service { "self1" } else { "self" });
    if has_flags {
        options.params = vec![("factor".to_owned(), Value::Int(FACTOR))];
        options.limits.instructions = 20_000_000;
    }
    Origin {
        program: program.clone(),
        mode: ModeName::Hardened,
        options: options.sealed(),
    }
}

impl Subject {
    pub(super) fn start(program: &Program) -> Subject {
        let origin = origin(program, true);
        let mut machine = Machine::start(origin.mode, program, &origin.options).unwrap();
        if pasc_core::service::is_replicated(program) {
            switch::rehearse(&mut machine, &origin).unwrap();
        }
        Subject { machine, origin }
    }

    fn is_service(&self) -> bool {
        pasc_core::service::is_replicated(&self.origin.program)
    }

    pub(super) fn put(&mut self, fields: [i64; 4]) {
        let frame = message(
            self.machine.program(),
            "Put",
            fields.map(Value::Int).to_vec(),
        );
        let input = Input::new(self.machine.last_input().0 + 1, 1_000_000, &frame);
        let end = self.machine.handle(input, &mut Batch::default());
        assert!(matches!(end, End::Done), "{end:?}");
    }

    fn image(&mut self) -> Image {
        let (head, words, tail) = self.machine.snapshot_parts().unwrap();
        let words = words.to_vec();
        Image { head, words, tail }
    }

    /// As `pasc check --upgrade` does. For a service, it gets no flags, and has to find them in the state.
    pub(super) fn rehearse(&mut self, program: &Program) -> Result<(), String> {
        let (image, mut origin) = (self.image(), origin(program, !self.is_service()));
        let read = || Ok(Contents::new(image.clone()).unwrap());
        if let Some(active) = data::active_version(&read().unwrap()) {
            active.complete(program, &mut origin.options);
            origin.options = origin.options.sealed();
        }
        let verdict = data::rehearse(read().unwrap(), &read, &origin).unwrap();
        verdict.map(drop).map_err(|it| it.to_string())
    }

    /// Returns what the log would say. A refusal must leave every word as it was.
    pub(super) fn deploy(&mut self, program: &Program) -> Result<String, String> {
        let (origin, before) = (origin(program, true), self.image());
        let story = if self.is_service() {
            let plan = Plan::new(&self.machine.schema().unwrap(), program);
            let converted = saved::convert(&mut self.machine, &origin, &|_, _| ());
            assert!(converted.is_ok() || self.machine.words() == Some(&before.words));
            converted.map_err(|it| it.to_string())?;
            plan.unwrap().story(program)
        } else {
            self.machine = origin.resume(before).map_err(|it| it.to_string())?;
            self.machine.take_story()
        };
        self.origin = origin;
        Ok(story.join("\n"))
    }

    /// Goes on from the saved state, as after a restore of a backup.
    pub(super) fn restore(&mut self) {
        let image = self.image();
        self.machine = self.origin.resume(image).unwrap();
    }

    /// Builds a new state from the entries and the ancestry of the present one, as loading a dump does.
    pub(super) fn dump_and_load(&mut self) {
        let (state, origin) = (Contents::new(self.image()).unwrap(), &self.origin);
        let ancestry = Ancestry::from_bytes(&Ancestry::of(&state.schema).to_bytes()).unwrap();
        let options = match pasc_core::service::offered_version(origin) {
            Some(version) if self.is_service() => version.options(),
            _ => origin.options.clone(),
        };
        let mut loader = Loader::new(Verified::new(&origin.program).unwrap(), &options).unwrap();
        loader.inherit(&ancestry, &origin.program);
        for part in state
            .schema
            .parts()
            .iter()
            .filter(|it| module::is_data(&it.name))
        {
            state
                .items(part)
                .for_each(|item| loader.add(part, &item.unwrap()).unwrap());
        }
        let image = loader
            .finish(None, 0, &ancestry.migrations_in_effect())
            .unwrap();
        self.machine = match self.is_service() {
            true => switch::activate_first(origin, image).unwrap(),
            false => origin.resume(image).unwrap(),
        };
    }
}
