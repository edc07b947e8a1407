//! Traps: what the machine says when it detects corruption. One table.
//!
//! A trap is never caused by a program or an input. It stops the process; a runtime error
//! ([`crate::base::error`]) does not.

macro_rules! traps {
    ($($code:literal $name:ident $text:literal;)+) => {
        /// Why the machine stopped.
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
        #[repr(u8)]
        pub enum Trap { $(#[doc = $text] $name = $code,)+ }

        impl Trap {
            /// Every trap, by code.
            pub const ALL: &[Trap] = &[$(Trap::$name),+];

            /// The stable number.
            pub fn code(self) -> u8 {
                self as u8
            }

            /// One sentence for people.
            pub fn text(self) -> &'static str {
                match self { $(Trap::$name => $text,)+ }
            }
        }
    };
}

traps! {
    1 State "a state variable differs between the two copies";
    2 Input "the two copies received different inputs";
    3 Decoded "the two copies decoded the message differently";
    4 Handler "the two copies chose different handlers";
    5 Opcode "execution jumped into the code of another instruction";
    6 Signature "a basic block was not executed as compiled";
    7 ControlFlow "the two copies took different branches";
    8 Base "one copy used the memory of the other";
    9 Address "an address is outside the memory";
    10 Code "execution left the program's code";
    11 Error "the two copies failed differently, or with an error that the code cannot cause";
    12 Delta "the two copies changed the state differently";
    13 Output "the two copies sent different messages";
    14 Token "a copy did not reach the end of its handler";
    15 Guard "the guard of the handler is no longer true";
    16 Stamp "a change log belongs to another message";
    17 Epoch "a copy of the state missed or repeated a commit";
    18 Heap "the memory of the state is damaged";
    19 Fuel "the two copies executed different numbers of instructions";
    20 Constant "the program, its parameters or its limits were damaged";
    21 Message "the message or input changed while it was handled";
    22 Stage "a stage of handling the message was skipped or repeated";
    23 Rounding "the processor does not round floating-point numbers in the standard way";
}

impl std::fmt::Display for Trap {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "trap T{:02}: {}", self.code(), self.text())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn codes_are_numbered_without_gaps() {
        for (index, trap) in Trap::ALL.iter().enumerate() {
            assert_eq!(usize::from(trap.code()), index + 1);
        }
    }
}
