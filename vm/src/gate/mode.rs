//! The modes, as types: what a process of each is made of.

/// How a process is hardened: chosen by type, so that no flag in memory can be flipped.
pub trait Mode: sealed::Mode {
    /// The name on the command line.
    const NAME: &'static str;
}

/// One lane, no checks: the baseline that every cost is measured against.
#[derive(Debug)]
pub enum Plain {}

/// Two lanes that run each instruction: the default.
#[derive(Debug)]
pub enum Hardened {}

impl Mode for Plain {
    const NAME: &'static str = "plain";
}

impl Mode for Hardened {
    const NAME: &'static str = "lockstep";
}

/// A mode with the portable dispatcher, whatever the build's own is: for tests that compare the two.
#[derive(Debug)]
pub struct Portable<M>(std::marker::PhantomData<M>);

impl<M: Mode> Mode for Portable<M> {
    const NAME: &'static str = M::NAME;
}

mod sealed {
    use super::machines;
    use crate::gate::Gate;
    use crate::gate::hardened::HardenedGate;
    use crate::gate::plain::PlainGate;
    use crate::gate::portable::Portable;

    /// What a mode is made of.
    pub trait Mode {
        /// Its lanes and state copies.
        #[expect(private_bounds, reason = "hosts choose among modes and cannot add one")]
        type Gate: Gate;
        /// The same with the portable dispatcher. It is generic, so only crates that use it compile it.
        #[expect(private_bounds, reason = "hosts choose among modes and cannot add one")]
        type PortableGate: Gate;
    }

    impl<M: Mode> Mode for super::Portable<M> {
        type Gate = M::PortableGate;
        type PortableGate = M::PortableGate;
    }

    impl Mode for super::Plain {
        type Gate = machines::Plain;
        type PortableGate = PlainGate<Portable>;
    }

    impl Mode for super::Hardened {
        type Gate = machines::Hardened;
        type PortableGate = HardenedGate<Portable>;
    }
}

/// The machine of each mode as a type without parameters: the compiler makes its code here, once,
/// with the settings of this crate, and not again in each crate that names the mode.
mod machines {
    use crate::base::error::{ErrorCode, Stop};
    use crate::codec::input::Input;
    use crate::gate::dispatch::Fastest;
    use crate::gate::hardened::HardenedGate;
    use crate::gate::plain::PlainGate;
    use crate::gate::{Emission, Gate, Outcome, Prepare, Solo};
    use crate::lane::{Lane, LaneParts};
    use crate::memory::state::StateCopy;
    use crate::program::host_value::Value;
    use crate::program::instructions::StateOffset;
    use crate::program::types::TypeId;
    use crate::program::{HandlerId, HandlerKind};

    macro_rules! machines {
        ($($name:ident($gate:ty);)+) => {$(
            #[derive(Debug)]
            pub struct $name(pub $gate);

            impl Gate for $name {
                #[cfg(pasc_probe)]
                const PHASES: &[&str] = <$gate>::PHASES;

                fn new(parts: &LaneParts) -> Result<Self, Stop> {
                    <$gate>::new(parts).map($name)
                }

                fn run_alone(&mut self, kind: HandlerKind, prepare: Prepare) -> Result<(), Stop> {
                    self.0.run_alone(kind, prepare)
                }

                fn rehearse(&mut self, kind: HandlerKind, prepare: Prepare) -> Result<bool, Stop> {
                    self.0.rehearse(kind, prepare)
                }

                fn confirm_error(&self, code: ErrorCode) -> Result<(), Stop> {
                    self.0.confirm_error(code)
                }

                fn handle(&mut self, input: &Input, out: &mut Emission) -> Result<Outcome, Stop> {
                    self.0.handle(input, out)
                }

                fn stage(&mut self, inputs: [&Input; 2], unused: &mut Emission) {
                    self.0.stage(inputs, unused);
                }

                fn halves(&mut self) -> Option<[Solo<'_>; 2]> {
                    self.0.halves()
                }

                fn commit_staged(&mut self, counts: [u64; 2], unused: &mut Emission) -> Result<(), Stop> {
                    self.0.commit_staged(counts, unused)
                }

                fn query(&mut self, input: &Input, out: &mut Vec<u8>) -> Result<Option<Outcome>, Stop> {
                    self.0.query(input, out)
                }

                fn probe(&mut self, handler: HandlerId, out: &mut Vec<u8>) -> Result<Option<u64>, Stop> {
                    self.0.probe(handler, out)
                }

                fn read(&mut self, ty: TypeId, place: StateOffset) -> Result<Value, Stop> {
                    self.0.read(ty, place)
                }

                fn armed(&mut self) -> Result<Vec<u8>, Stop> {
                    self.0.armed()
                }

                fn compare_copies(&self) -> Result<(), Stop> {
                    self.0.compare_copies()
                }

                fn first(&mut self) -> (&mut Lane, &StateCopy) {
                    self.0.first()
                }

                fn parts(&self) -> (&[Lane], &[StateCopy]) {
                    self.0.parts()
                }

                fn parts_mut(&mut self) -> (&mut [Lane], &mut [StateCopy]) {
                    self.0.parts_mut()
                }
            }
        )+};
    }
    machines! {
        Plain(PlainGate<Fastest>);
        Hardened(HardenedGate<Fastest>);
    }
}
