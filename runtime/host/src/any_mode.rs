//! A process whose mode is chosen at run time.
//!
//! The mode stays a type behind a pointer. As the tag of an enum, one flipped bit could turn hardening off.

use pasc_vm::error::ErrorCode;
use pasc_vm::limits::Limits;
use pasc_vm::memory::reclaim::{Reclaim, Usage};
use pasc_vm::mirror::{Difference, Mirror};
use pasc_vm::process::{
    Batch, Damage, Described, End, Failure, Finding, Half, Handled, Input, Location, Mode, Options,
    Outputs, Owner, Prefetcher, Process, Receipt, Staged, Statistics,
};
use pasc_vm::program::HandlerId;
use pasc_vm::record::stream::{Head, Image, Tail};
use pasc_vm::recovery::RecoverError;
use pasc_vm::trap::Trap;
use pasc_vm::upgrade::Schema;
use pasc_vm::verify::Verified;
use pasc_vm::{Program, Value};
use std::ops::Range;

macro_rules! forward {
    ($(fn $name:ident(self: $this:ty $(, $argument:ident: $ty:ty)*) $(-> $result:ty)?;)+) => {
        /// The methods of [`Process`], for either mode.
        pub trait AnyMode: Send {
            $(fn $name(self: $this $(, $argument: $ty)*) $(-> $result)?;)+
            /// [`Process::handle_batch`] for one input.
            fn handle_into(&mut self, input: Input, batch: &mut Batch) -> Result<(), Failure>;
            fn update_mirror(&mut self, mirror: &mut Mirror) -> Result<Vec<Difference>, Failure>;
            fn into_image(self: Box<Self>) -> Result<Image, Failure>;
        }

        impl<M: Mode> AnyMode for Process<M> where Process<M>: Send {
            $(fn $name(self: $this $(, $argument: $ty)*) $(-> $result)? {
                Process::$name(self $(, $argument)*)
            })+

            fn handle_into(&mut self, input: Input, batch: &mut Batch) -> Result<(), Failure> {
                self.handle_batch([input], batch)
            }

            fn update_mirror(&mut self, mirror: &mut Mirror) -> Result<Vec<Difference>, Failure> {
                mirror.update(self)
            }

            fn into_image(self: Box<Self>) -> Result<Image, Failure> {
                Process::into_image(*self)
            }
        }
    };
}

forward! {
    // Inputs
    fn handle(self: &mut Self, input: &Input) -> Result<Handled<'_>, Failure>;
    fn query(self: &mut Self, input: &Input, batch: &mut Batch) -> Result<Option<End>, Failure>;
    fn probe(self: &mut Self, handler: HandlerId) -> Result<(Option<u64>, Outputs<'_>), Failure>;
    fn check_invariants(self: &mut Self, invariants: &[HandlerId]) -> Result<Vec<Finding>, Failure>;
    fn stage(self: &mut Self, inputs: [&Input; 2]) -> [Option<Staged<'_>>; 2];
    fn halves(self: &mut Self) -> Option<[Half<'_>; 2]>;
    fn prefetcher(self: &Self) -> Option<(Prefetcher, Vec<u8>)>;
    fn prefetch(self: &Self, prefetcher: &mut Prefetcher, key: &[u8]);
    fn commit_staged(self: &mut Self, counts: [u64; 2]) -> Result<(), Failure>;
    fn spoil(self: &mut Self);
    fn set_limits(self: &mut Self, limits: &Limits);
    fn explain_limits(self: &mut Self);

    // The last input
    fn receipt(self: &Self) -> Option<Receipt>;
    fn unsent(self: &Self, side: usize) -> Vec<&[u8]>;
    fn trap(self: &Self) -> Option<Trap>;
    fn last_error(self: &Self, side: usize) -> Option<&Described>;
    fn caught_limit(self: &Self) -> Option<ErrorCode>;
    fn fuel_left(self: &Self, side: usize) -> u64;
    fn instructions_used(self: &mut Self) -> u64;

    // The program and the state
    fn is_hardened(self: &Self) -> bool;
    fn program(self: &Self) -> &Program;
    fn program_of(self: &Self, side: usize) -> &Program;
    fn state(self: &mut Self) -> Result<Value, Failure>;
    fn variable(self: &mut Self, name: &str) -> Result<Option<Value>, Failure>;
    fn copies(self: &mut Self) -> Vec<&[u64]>;
    fn load_words(self: &mut Self, state: &[u64]);
    fn digest(self: &mut Self) -> Result<u64, Failure>;
    fn digests(self: &mut Self) -> Result<[u64; 2], Failure>;
    fn snapshot(self: &mut Self) -> Result<Vec<u8>, Failure>;
    fn snapshot_parts(self: &mut Self) -> Result<(Head, &[u64], Tail), Failure>;
    fn has_started(self: &mut Self) -> bool;
    fn statistics(self: &Self) -> Statistics;
    fn epoch(self: &Self) -> u64;
    fn sent(self: &mut Self) -> u64;
    fn last_input(self: &mut Self) -> (u64, u64);
    fn armed_timers(self: &mut Self) -> Result<Vec<u8>, Failure>;
    fn shift_time(self: &mut Self, micros: i64) -> Result<Vec<u8>, Failure>;
    fn reseed(self: &mut Self, seed: u64) -> Result<Vec<u8>, Failure>;

    // Damage
    fn enable_repair(self: &mut Self);
    fn pages(self: &Self) -> usize;
    fn scrub(self: &mut Self, pages: Range<usize>) -> Result<(), Failure>;
    fn take_damage(self: &mut Self) -> Vec<Damage>;
    fn owner(self: &mut Self, word: usize, steps: u64) -> Owner;
    fn unowned_words(self: &mut Self) -> Option<i64>;
    fn flip(self: &mut Self, location: Location, bit: u32) -> bool;

    // Memory
    fn top(self: &mut Self) -> u64;
    fn usage(self: &Self) -> Usage;
    fn usage_after_query(self: &Self) -> Usage;
    fn is_reclaim_due(self: &mut Self, reclaim: &Reclaim) -> Result<bool, Failure>;
    fn reclaim(self: &mut Self, reclaim: [&Reclaim; 2]) -> Result<Option<Vec<u8>>, Failure>;
    fn defragment(self: &mut Self, least_words: u64) -> Result<bool, Failure>;
    fn shrink_buffers(self: &mut Self, most_bytes: usize);

    // Versions
    fn schema(self: &Self) -> Option<Schema>;
    fn take_story(self: &mut Self) -> Vec<String>;
    fn descend_from(self: &mut Self, programs: &[&Program]);
    fn record_version(self: &mut Self) -> Result<Option<Vec<u8>>, Failure>;
    fn reset(self: &mut Self, options: &Options, variables: &[usize]) -> Result<(), RecoverError>;
    fn prepare_switch(self: &mut Self, program: Verified, options: &Options)
        -> Result<Option<Vec<u8>>, RecoverError>;
    fn switch(self: &mut Self, program: Verified, options: &Options, record: Vec<u8>)
        -> Result<Vec<u8>, RecoverError>;
    fn check_invariants_after(
        self: &mut Self,
        program: Verified,
        options: &Options,
        record: &[u8],
        limits: &Limits,
        invariants: &[HandlerId]
    ) -> Result<Vec<Finding>, RecoverError>;
}
