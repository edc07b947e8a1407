//! What the handlers of a job's inputs can send and write, as far as that matters from one run to the next.

use crate::describe::job::{Job, RUN};
use crate::describe::plan::Plan;
use crate::read::feed::{Reading, Source};
use crate::read::find_message;
use crate::schedule::clock;
use pasc_console::exit::Failed;
use pasc_vm::Program;
use pasc_vm::instructions::Instruction;
use pasc_vm::program::{Handler, HandlerKind, MessageId};
use std::collections::BTreeSet;

fn handlers<'p>(program: &'p Program, kinds: &[HandlerKind]) -> Vec<&'p Handler> {
    let all = program.handlers.iter();
    all.filter(|it| kinds.contains(&it.kind)).collect()
}

fn sent(program: &Program, handler: &Handler) -> Vec<MessageId> {
    let message = |instruction| match instruction {
        Instruction::Send { message, .. } => Some(message),
        _ => None,
    };
    let code = program.reachable(handler.body);
    code.into_iter().filter_map(message).collect()
}

/// The inputs that a handler may give to its own process.
fn sent_to_self(program: &Program, handler: &Handler) -> Vec<HandlerKind> {
    let names_self = |it: &Instruction| matches!(it, Instruction::SelfAddress { .. });
    let may_send = program.reachable(handler.body).iter().any(names_self);
    let messages = sent(program, handler).into_iter().filter(|_| may_send);
    messages.map(HandlerKind::Message).collect()
}

fn message_of(program: &Program, name: &str) -> Option<MessageId> {
    program.find_fingerprint(program.types.fingerprint(find_message(program, name).ok()?))
}

/// The inputs that a source gives. If its records name their type, they are taken for all that the program does not send itself.
fn kinds_of(program: &Program, source: &Source) -> Vec<HandlerKind> {
    let options = &source.options;
    if options.message.is_some() {
        let names = options.message.iter().chain(&options.malformed_as);
        let messages = names.filter_map(|name| message_of(program, name));
        return messages.map(HandlerKind::Message).collect();
    }
    let own = Vec::from_iter(
        program
            .handlers
            .iter()
            .flat_map(|it| sent_to_self(program, it)),
    );
    let messages = (0..program.messages.len() as u32).map(MessageId);
    let messages = messages.filter(|it| Some(*it) != program.end_message());
    messages
        .map(HandlerKind::Message)
        .filter(|it| !own.contains(it))
        .collect()
}

/// Refuses a result that the next run would replace, although that run cannot send its messages again.
pub(super) fn protect_results(job: &Job, plan: &Plan) -> Result<(), Failed> {
    let program = &plan.subjects[0].program;
    let sources = plan
        .reading
        .sources
        .iter()
        .filter(|it| !it.identity.is_table);
    let mut kinds = Vec::from_iter(sources.flat_map(|it| kinds_of(program, it)));
    let all = program.handlers.iter().map(|it| it.kind);
    kinds.extend(all.filter(|it| matches!(it, HandlerKind::Timer(_) | HandlerKind::Start)));
    let (mut once, mut next) = (BTreeSet::new(), 0);
    while let Some(&kind) = kinds.get(next) {
        for handler in handlers(program, &[kind]) {
            once.extend(sent(program, handler));
            let further = sent_to_self(program, handler).into_iter();
            kinds.extend(Vec::from_iter(further.filter(|it| !kinds.contains(it))));
        }
        next += 1;
    }
    for (output, result) in job.outputs.iter().zip(&plan.results) {
        let (file, message) = (&output.file, &output.message);
        let is_kept =
            output.is_replaceable || file.to_string_lossy().contains(RUN) || result.is_device();
        if !is_kept && message_of(program, message).is_some_and(|it| once.contains(&it)) {
            let file = file.display();
            return Err(Failed::usage(format!(
                "the next run would replace {file}, but `{message}` is sent outside `on end`, so it would not be sent again\n   \
                 = put `{RUN}` into the file's name; or if each run may replace it, add `replaceable = true` under `[output.{message}]`"
            )));
        }
    }
    Ok(())
}

/// The indices of the variables that only the handlers of repeated tables write.
pub(super) fn table_variables(program: &Program, reading: &Reading) -> Result<Vec<usize>, Failed> {
    let (tables, others): (Vec<_>, Vec<_>) =
        reading.sources.iter().partition(|it| it.identity.is_table);
    tables
        .iter()
        .try_for_each(|it| refuse_timed_table(program, it))?;
    let is_named = |source: &&Source| source.options.message.is_some();
    let named = others.iter().copied().filter(is_named);
    let mut shared = Vec::from_iter(named.flat_map(|it| kinds_of(program, it)));
    shared.extend(
        program
            .handlers
            .iter()
            .flat_map(|it| sent_to_self(program, it)),
    );
    let tables = tables
        .into_iter()
        .filter(|it| is_named(it) || others.iter().all(is_named));
    let mut kinds = Vec::from_iter(tables.flat_map(|it| kinds_of(program, it)));
    kinds.retain(|it| !shared.contains(it));
    let written = |handler: &&Handler| program.variables_written(handler);
    let mut variables = BTreeSet::from_iter(handlers(program, &kinds).iter().flat_map(written));
    for handler in &program.handlers {
        let is_setup = matches!(handler.kind, HandlerKind::Init | HandlerKind::Upgrade);
        if !variables.is_empty() && !is_setup && !kinds.contains(&handler.kind) {
            variables = &variables - &written(&handler);
        }
    }
    variables.retain(|index| {
        program
            .timers
            .iter()
            .all(|it| it.variable as usize != *index)
    });
    refuse_late_table(program, reading, &variables)?;
    Ok(variables.into_iter().collect())
}

/// The rows of a repeated table run at the job's time, because that cannot go back to their own.
fn refuse_timed_table(program: &Program, table: &Source) -> Result<(), Failed> {
    let kinds = kinds_of(program, table);
    let reads_now = || clock::readers(program).iter().any(|it| kinds.contains(it));
    if !table.options.time_fields.is_empty() && reads_now() {
        let table = &table.identity.input;
        return Err(Failed::usage(format!(
            "the table `{table}` repeats, so `now` is not the time of its row; let its handler read that time from a field"
        )));
    }
    Ok(())
}

/// An input that runs before a table would find the table's variables empty.
fn refuse_late_table(
    program: &Program,
    reading: &Reading,
    variables: &BTreeSet<usize>,
) -> Result<(), Failed> {
    let used = |source: &Source| {
        let handlers = handlers(program, &kinds_of(program, source));
        let regions = handlers
            .iter()
            .flat_map(|it| it.guard.into_iter().chain([it.body]));
        let all = BTreeSet::from_iter(regions.flat_map(|it| program.variables_used(it)));
        &all & variables
    };
    let sources = &reading.sources;
    for (index, table) in sources
        .iter()
        .enumerate()
        .filter(|it| it.1.identity.is_table)
    {
        for (earlier, source) in sources[..index].iter().enumerate() {
            let is_merged = sources[earlier..=index].iter().all(Source::is_merged);
            if !source.identity.is_table && !is_merged && !used(source).is_disjoint(&used(table)) {
                let (source, table) = (&source.identity.input, &table.identity.input);
                return Err(Failed::usage(format!(
                    "the input `{source}` needs the table `{table}`, which each run fills anew; move `[input.{table}]` above it"
                )));
            }
        }
    }
    Ok(())
}
