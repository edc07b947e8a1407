//! Every part of the machine, taken apart without `..`: what a fault can change.
//!
//! What is left out says why.

use crate::base::error::ErrorPlace;
use crate::base::limits::Limits;
use crate::codec::input::Input;
use crate::gate::Emission;
use crate::lane::code::Code;
use crate::lane::outbox::Outbox;
use crate::lane::staged::Staged;
use crate::lane::{Constants, Lane};
use crate::memory::delta::{Delta, Page, Stamp};
use crate::memory::local::LocalMemory;
use crate::memory::state::StateCopy;
use crate::memory::work::Work;
use crate::program::packing::{self, Form, Length, Number, Packing, PackingId};
use crate::program::types::{Entries, Field, Layout, Slot, Type, TypeTable, Variant};
use crate::program::{Handler, MessageSchema, Param, Program, Region, TimerSchema};
use crate::seam::visitor::{Kind, SHARED, Visit, Visitor};
use indexmap::set::MutableValues;

impl Visit for StateCopy {
    fn visit(&mut self, v: &mut Visitor) {
        let StateCopy { words, sums } = self;
        v.kind = Kind::Lasting;
        v.slice("state", words);
        v.length("state.length", words, 0);
        v.slice("checksum", sums);
        v.length("checksum.length", sums, 0);
    }
}

impl Visit for Lane {
    fn visit(&mut self, v: &mut Visitor) {
        let Lane {
            constants,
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
            outputs: _,      // only for receipts
            caught_limit: _, // only for the host
            epoch,
            token,
            progress,
            start,
            trail,
            path,
            noted,
            poison,
            versions: _, // empty unless versions are mixed
            staged,
        } = self;
        v.kind = Kind::Lasting;
        v.scalar("poison", poison);
        v.kind = Kind::Passing;
        v.slice("register", registers);
        v.scalar("registers_used", registers_used);
        work.visit(v);
        outbox.visit(v);
        v.slice("record", record);
        v.length("record.length", record, 0);
        v.scalar("record.crc", record_crc);
        v.scalar("ordinal", ordinal);
        v.scalar("input_crc", crc);
        v.slice("frame", frame);
        v.length("frame.length", frame, 0);
        v.scalar("kind", kind);
        v.scalar("chosen", chosen);
        v.scalar("decoded_words", decoded_words);
        v.scalar("epoch", epoch);
        v.scalar("token.position", &mut token.0);
        v.scalar("token.signature", &mut token.1);
        v.scalar("progress", progress);
        v.scalar("progress.start", start);
        v.scalar("trail", trail);
        v.scalar("trail.path", path);
        v.scalar("noted", noted);
        staged.visit(v);
        let side = v.side;
        if v.wants(side) {
            constants.visit(v);
        }
    }
}

impl Visit for Staged {
    fn visit(&mut self, v: &mut Visitor) {
        let Staged {
            sent,
            last_frame,
            last_sent,
            entered,
            ended,
            handled,
            fuel_used,
            latest,
            sum,
            stop,
        } = self;
        v.kind = Kind::Passing;
        v.scalar("batch.entered", entered);
        // A lane that has had only single messages reads nothing else.
        if *last_frame == 0 {
            return;
        }
        v.slice("batch.sent", sent);
        v.length("batch.sent.length", sent, 0);
        v.scalar("batch.last_frame", last_frame);
        v.scalar("batch.last_sent", last_sent);
        v.scalar("batch.ended", ended);
        v.scalar("batch.handled", handled);
        v.scalar("batch.fuel_used", fuel_used);
        v.slice("batch.latest", latest);
        v.scalar("batch.sum", sum);
        v.scalar("batch.stop", stop);
    }
}

impl Visit for Work {
    fn visit(&mut self, v: &mut Visitor) {
        let Work {
            // The dispatcher models these pointers as wires.
            view: _,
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
            // Only faults at the processor level reach these constants, and the inside of an extension.
            keeps_released_layout: _,
            appends_in_attempts: _,
            compares_prefixes: _,
            grows_in_bulk: _,
            zones: _,
            instances: _,
            patterns: _,
            // It only decides where a batch ends.
            is_observed: _,
        } = self;
        local.visit(v);
        v.slice("attempts", attempts);
        v.length("attempts.length", attempts, 0);
        v.slice("reason", reason);
        v.length("reason.length", reason, 0);
        delta.visit(v);
        v.scalar("fuel", &mut fuel.marked);
        v.scalar("fuel.excess", &mut fuel.excess);
        v.scalar("tally", tally);
        v.scalar("time", time);
        v.scalar("sender", sender);
        v.scalar("message", message);
        v.scalar("halt.position", &mut halt.0);
        v.scalar("halt.signature", &mut halt.1);
        v.scalar("result", result);
        v.scalar("borders", borders);
        let ErrorPlace {
            position,
            operands,
            code,
        } = error_place;
        v.scalar("error.code", code);
        v.scalar("error.position", position);
        v.slice("error.operand", operands);
    }
}

impl Visit for LocalMemory {
    fn visit(&mut self, v: &mut Visitor) {
        let LocalMemory {
            words,
            arena,
            top,
            poison,
            scratch,
            calls,
            untracked,
            notes,
            held,
            recent,
            latest_window,
        } = self;
        calls.visit(v);
        let fixed = (*arena).min(words.len());
        let (constant, rest) = words.split_at_mut(fixed);
        v.kind = Kind::Lasting;
        v.slice("fixed", constant);
        v.scalar("arena.start", arena);
        v.scalar("arena.poison", poison);
        v.kind = Kind::Passing;
        v.slice("arena", rest);
        v.length("arena.length", words, 0);
        v.scalar("arena.top", top);
        v.slice("recent.map", &mut recent.maps);
        v.slice("recent.key", &mut recent.keys);
        v.slice("recent.entry", &mut recent.entries);
        v.slice("scratch", scratch);
        v.length("scratch.length", scratch, 0);
        v.scalar("arena.untracked", untracked);
        v.slice("arena.notes", notes);
        v.length("arena.notes.length", notes, 0);
        v.scalar("window.latest", latest_window);
        v.slice("held", &mut held.words);
        v.length("held.length", &mut held.words, 0);
        v.scalar("held.before_attempt", &mut held.before_attempt);
    }
}

impl Visit for Delta {
    fn visit(&mut self, v: &mut Visitor) {
        let Delta {
            table,
            pages,
            used,
            filter,
            pages_end,
            stamp,
            epoch,
            poison,
            unnoted_end,
            notes,
        } = self;
        v.kind = Kind::Passing;
        v.scalar("log.unnoted_end", unnoted_end);
        v.slice("log.notes", notes);
        v.length("log.notes.length", notes, 0);
        v.slice("log.table", table);
        v.length("log.table.length", table, 0);
        let spare = Page {
            number: 0,
            seal: 0,
            written: 0,
            words: [0; 64],
        };
        v.length("log.pages", pages, spare);
        for (place, page) in pages.iter_mut().enumerate() {
            let Page {
                number,
                seal,
                written,
                words,
            } = page;
            v.one_of("log.page.number", place, number);
            v.one_of("log.page.seal", place, seal);
            v.one_of("log.page.written", place, written);
            v.part_of("log.page.word", place * words.len(), words);
        }
        v.scalar("log.used", used);
        v.slice("log.filter", filter);
        v.scalar("log.pages_end", pages_end);
        let Stamp { ordinal, crc } = stamp;
        v.scalar("log.stamp.ordinal", ordinal);
        v.scalar("log.stamp.crc", crc);
        v.scalar("log.epoch", epoch);
        v.kind = Kind::Lasting;
        v.scalar("log.poison", poison);
        v.kind = Kind::Passing;
    }
}

impl Visit for Outbox {
    fn visit(&mut self, v: &mut Visitor) {
        let Outbox { bytes, ends, crcs } = self;
        v.kind = Kind::Passing;
        v.slice("outbox", bytes);
        v.length("outbox.length", bytes, 0);
        v.slice("outbox.end", ends);
        v.length("outbox.ends", ends, 0);
        v.slice("outbox.crc", crcs);
        v.length("outbox.crcs", crcs, 0);
    }
}

impl Visit for Constants {
    fn visit(&mut self, v: &mut Visitor) {
        let Constants {
            program,
            code,
            limits,
            records,
            marks,
            incarnation,
            own_address,
            message_handlers,
            // No handler reads these.
            saved_types: _,
        } = self;
        v.kind = Kind::Lasting;
        program.visit(v);
        let Code { words } = code;
        v.slice("code", words);
        let Limits {
            instructions,
            call_depth,
            message_bytes,
            outputs,
            temporary_words,
            state_words,
        } = limits;
        v.scalar("limit.instructions", instructions);
        v.scalar("limit.call_depth", call_depth);
        v.scalar("limit.message_bytes", message_bytes);
        v.scalar("limit.outputs", outputs);
        v.scalar("limit.temporary_words", temporary_words);
        v.scalar("limit.state_words", state_words);
        v.scalar("records", records);
        v.scalar("marks", marks);
        v.scalar("incarnation", incarnation);
        v.scalar("own_address", own_address);
        v.slice("message_handlers", message_handlers);
    }
}

impl Visit for Program {
    fn visit(&mut self, v: &mut Visitor) {
        let Program {
            name: _, // text for people
            types,
            params_record,
            params,
            state_record,
            messages,
            timers,
            handlers,
            functions: _, // checked at the start, not read again
            packings,
            constants: _, // copied to the fixed area at the start, not read again
            code: _,      // copied to the lane's code at the start, then only compared
            lifetime: _,  // read at the start only
            debug: _,     // texts of errors, for people
            digest: _,    // read at the start only
        } = self;
        types.visit(v);
        v.scalar("params_record", &mut params_record.0);
        for param in params {
            let Param {
                name: _,
                ty: _,
                default: _,
            } = param; // read at the start only
        }
        v.scalar("state_record", &mut state_record.0);
        for (place, message) in messages.iter_mut().enumerate() {
            let MessageSchema { record } = message;
            v.one_of("message.record", place, &mut record.0);
        }
        for (place, timer) in timers.iter_mut().enumerate() {
            let TimerSchema {
                name: _, // text for people
                key,
                variable,
            } = timer;
            v.one_of("timer.key", place, &mut key.0);
            v.one_of("timer.variable", place, variable);
        }
        for (place, handler) in handlers.iter_mut().enumerate() {
            let Handler {
                name: _, // text for people
                kind,
                guard,
                body,
                registers,
            } = handler;
            v.one_of("handler.kind", place, kind);
            for (bodies, region) in [guard.as_mut(), Some(body)].into_iter().enumerate() {
                if let Some(Region { start, end }) = region {
                    v.one_of("handler.start", 2 * place + bodies, &mut start.0);
                    v.one_of("handler.end", 2 * place + bodies, &mut end.0);
                }
            }
            v.one_of("handler.registers", place, registers);
        }
        let mut part = 0;
        for (place, Packing { ty, parts }) in packings.iter_mut().enumerate() {
            v.one_of("packing.type", place, &mut ty.0);
            for packed in parts {
                packed.visit_at(part, v);
                part += 1;
            }
        }
    }
}

impl packing::Part {
    fn visit_at(&mut self, place: usize, v: &mut Visitor) {
        let packing::Part {
            offset,
            optional,
            form,
        } = self;
        v.one_of("packing.offset", place, offset);
        v.one_of("packing.optional", place, optional);
        let (length, inner) = match form {
            Form::Bool => (None, None),
            Form::Int(number) => (Some(number), None),
            Form::Bytes(length) | Form::Text(length) => (visit_length(length, place, v), None),
            Form::List(length, id) => (visit_length(length, place, v), Some(id)),
            Form::Record(number, id) => (Some(number), Some(id)),
        };
        if let Some(Number {
            bytes,
            signed,
            little_endian,
        }) = length
        {
            v.one_of("packing.bytes", place, bytes);
            v.one_of("packing.signed", place, signed);
            v.one_of("packing.little_endian", place, little_endian);
        }
        if let Some(PackingId(id)) = inner {
            v.one_of("packing.inner", place, id);
        }
    }
}

/// The number before a part, if that is its length.
fn visit_length<'l>(
    length: &'l mut Length,
    place: usize,
    v: &mut Visitor,
) -> Option<&'l mut Number> {
    match length {
        Length::Before(number) => Some(number),
        Length::Fixed(fixed) => {
            v.one_of("packing.fixed", place, fixed);
            None
        }
        Length::Terminated | Length::Rest => None,
    }
}

impl Visit for TypeTable {
    fn visit(&mut self, v: &mut Visitor) {
        let TypeTable { types, layouts } = self;
        let mut part = 0;
        for place in 0..types.len() {
            let mut show = |v: &mut Visitor, id: &mut u32| {
                v.one_of("type.part", part, id);
                part += 1;
            };
            match types.get_index_mut2(place) {
                Some(
                    Type::List { element } | Type::Set { element } | Type::OrderedSet { element },
                ) => show(v, &mut element.0),
                Some(Type::Option { value }) => show(v, &mut value.0),
                Some(Type::Tuple { elements }) => {
                    for ty in elements {
                        show(v, &mut ty.0);
                    }
                }
                Some(Type::Enum { name: _, variants }) => {
                    for Variant { name: _, fields } in variants {
                        for ty in fields {
                            show(v, &mut ty.0);
                        }
                    }
                }
                Some(Type::Map { key, value } | Type::OrderedMap { key, value }) => {
                    show(v, &mut key.0);
                    show(v, &mut value.0);
                }
                Some(Type::Record { name: _, fields }) => {
                    for Field { name: _, ty } in fields {
                        show(v, &mut ty.0);
                    }
                }
                Some(
                    Type::Int
                    | Type::Bool
                    | Type::Text
                    | Type::Bytes
                    | Type::Address
                    | Type::Duration
                    | Type::Float,
                )
                | None => {}
            }
            if let Some(ty) = types.get_index_mut2(place) {
                v.one_of("type.kind", place, ty);
            }
        }
        let (mut step, mut slot, mut used_slot) = (0, 0, 0);
        for (place, layout) in layouts.iter_mut().enumerate() {
            let Layout {
                width,
                stride,
                scalars,
                strings,
                kind,
                depth,
                parts,
                ordered,
                flat,
                plain,
                entries,
                walk,
                slots,
                variants,
                fingerprint,
            } = layout;
            for Field { name: _, ty } in slots {
                v.one_of("type.slot", slot, &mut ty.0);
                slot += 1;
            }
            for used in variants {
                v.part_of("type.variant_slot", used_slot, used);
                used_slot += used.len();
            }
            v.one_of("type.width", place, width);
            v.one_of("type.stride", place, stride);
            v.one_of("type.scalars", place, scalars);
            v.one_of("type.strings", place, strings);
            if let Some(Entries {
                key,
                value,
                sorted,
                key_kind,
                key_words,
                value_words,
            }) = entries
            {
                v.one_of("type.entries.key", place, &mut key.0);
                if let Some(value) = value {
                    v.one_of("type.entries.value", place, &mut value.0);
                }
                v.one_of("type.entries.sorted", place, sorted);
                v.one_of("type.entries.key_kind", place, key_kind);
                v.one_of("type.entries.key_words", place, key_words);
                v.one_of("type.entries.value_words", place, value_words);
            }
            v.one_of("type.plain", place, plain);
            v.one_of("type.depth", place, depth);
            v.one_of("type.parts", place, parts);
            v.one_of("type.ordered", place, ordered);
            v.one_of("type.flat", place, flat);
            for Slot {
                offset,
                ty,
                kind,
                run,
            } in walk
            {
                v.one_of("type.walk.offset", step, offset);
                v.one_of("type.walk.type", step, &mut ty.0);
                v.one_of("type.walk.kind", step, kind);
                v.one_of("type.walk.run", step, run);
                step += 1;
            }
            v.one_of("type.layout.kind", place, kind);
            v.one_of("type.fingerprint", place, fingerprint);
        }
    }
}

impl Visit for Emission {
    fn visit(&mut self, v: &mut Visitor) {
        let Emission { frames, record } = self;
        v.side = SHARED;
        v.kind = Kind::Passing;
        v.slice("output", frames);
        v.length("output.length", frames, 0);
        v.slice("output.record", record);
        v.length("output.record.length", record, 0);
    }
}

impl Visit for Input<'_> {
    fn visit(&mut self, v: &mut Visitor) {
        let Input {
            ordinal,
            time,
            frame: _, // its bytes are shown apart, by who holds them
            crc,
        } = self;
        v.side = SHARED;
        v.local("input.ordinal", ordinal);
        v.local("input.time", time);
        v.local("input.crc", crc);
    }
}
