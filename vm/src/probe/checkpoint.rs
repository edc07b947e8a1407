//! Checkpoints of lanes: how one is taken back, and whether two lanes are the same.

use crate::lane::Lane;
use crate::memory::call_stack::CallStack;
use crate::memory::work::Work;

/// Makes `this` what `that` is, without giving up its memory. With `constants` also what never
/// changes in a right run.
pub(crate) fn copy_lane(this: &mut Lane, that: &Lane, constants: bool) {
    let Lane {
        constants: own_constants,
        registers,
        registers_used,
        work,
        outbox,
        record,
        record_crc,
        ordinal,
        crc,
        frame,
        kind,
        chosen,
        decoded_words,
        outputs: _,
        caught_limit: _,
        epoch,
        token,
        progress,
        start,
        trail,
        path,
        noted,
        poison,
        versions,
        staged,
    } = this;
    if constants {
        *own_constants = that.constants.clone();
    }
    *registers = that.registers;
    *registers_used = that.registers_used;
    copy_work(work, &that.work);
    outbox.bytes.clone_from(&that.outbox.bytes);
    outbox.ends.clone_from(&that.outbox.ends);
    outbox.crcs.clone_from(&that.outbox.crcs);
    record.clone_from(&that.record);
    *record_crc = that.record_crc;
    *ordinal = that.ordinal;
    *crc = that.crc;
    frame.clone_from(&that.frame);
    *kind = that.kind;
    *chosen = that.chosen;
    *decoded_words = that.decoded_words;
    *epoch = that.epoch;
    *token = that.token;
    *progress = that.progress;
    *start = that.start;
    *trail = that.trail;
    *path = that.path;
    *noted = that.noted;
    *poison = that.poison;
    versions.clone_from(&that.versions);
    staged.clone_from(&that.staged);
}

fn copy_work(this: &mut Work, that: &Work) {
    let Work {
        view: _,
        keeps_released_layout: _,
        appends_in_attempts: _,
        compares_prefixes: _,
        grows_in_bulk: _,
        zones: _,
        is_observed: _,
        local,
        delta,
        fuel,
        tally,
        time,
        sender,
        message,
        halt,
        result,
        borders,
        attempts,
        error_place,
        reason,
        instances,
        patterns,
    } = this;
    let (calls, other) = (&mut local.calls, &that.local.calls);
    calls.words.clone_from(&other.words);
    (calls.end, calls.depth) = (other.end, other.depth);
    (calls.most, calls.poison) = (other.most, other.poison);
    local.words.clone_from(&that.local.words);
    local.recent.clone_from(&that.local.recent);
    local.scratch.clone_from(&that.local.scratch);
    local.latest_window = that.local.latest_window;
    local.untracked = that.local.untracked;
    local.notes.clone_from(&that.local.notes);
    local.held.clone_from(&that.local.held);
    (local.arena, local.top, local.poison) = (that.local.arena, that.local.top, that.local.poison);
    delta.table.clone_from(&that.delta.table);
    delta.pages.clone_from(&that.delta.pages);
    (delta.used, delta.filter) = (that.delta.used, that.delta.filter);
    delta.pages_end = that.delta.pages_end;
    delta.unnoted_end = that.delta.unnoted_end;
    delta.notes.clone_from(&that.delta.notes);
    (delta.stamp, delta.epoch, delta.poison) =
        (that.delta.stamp, that.delta.epoch, that.delta.poison);
    *fuel = that.fuel;
    *tally = that.tally;
    *time = that.time;
    *sender = that.sender;
    *message = that.message;
    *halt = that.halt;
    *result = that.result;
    *borders = that.borders;
    attempts.clone_from(&that.attempts);
    *error_place = that.error_place;
    reason.clone_from(&that.reason);
    instances.end_message();
    *patterns = Default::default();
}

/// Whether two lanes are the same in everything that a later message could read; without `constants`
/// what never changes in a right run is taken to be the same.
pub(crate) fn same_lane(a: &Lane, b: &Lane, constants: bool) -> bool {
    a.registers == b.registers
        && a.registers_used == b.registers_used
        && same_work(&a.work, &b.work)
        && (&a.outbox.bytes, &a.outbox.ends) == (&b.outbox.bytes, &b.outbox.ends)
        && a.outbox.crcs == b.outbox.crcs
        && a.record == b.record
        && a.frame == b.frame
        && a.poison == b.poison
        && a.versions == b.versions
        && a.staged == b.staged
        && (!constants || a.constants == b.constants)
}

fn same_work(a: &Work, b: &Work) -> bool {
    // Spare bits in the filter of a log only cost time.
    a.local.words == b.local.words
        && (a.local.arena, a.local.top, a.local.poison)
            == (b.local.arena, b.local.top, b.local.poison)
        && a.local.latest_window == b.local.latest_window
        && a.local.scratch == b.local.scratch
        && a.local.recent.maps == b.local.recent.maps
        && (a.local.untracked, &a.local.notes, &a.local.held)
            == (b.local.untracked, &b.local.notes, &b.local.held)
        && same_calls(&a.local.calls, &b.local.calls)
        && a.delta.table == b.delta.table
        && a.delta.pages.len() == b.delta.pages.len()
        && a.delta
            .pages
            .iter()
            .zip(&b.delta.pages)
            .all(|(a, b)| a.words == b.words)
        && a.delta.used == b.delta.used
        && a.delta.poison == b.delta.poison
}

/// Words that no call used since the last message hold poison in both, however many there are.
fn same_calls(a: &CallStack, b: &CallStack) -> bool {
    let shared = a.words.len().min(b.words.len());
    a.words[..shared] == b.words[..shared]
        && (a.end, a.depth, a.poison) == (b.end, b.depth, b.poison)
}
