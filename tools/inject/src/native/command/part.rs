//! The parts of a run. Most of a short run is start-up, so faults at random times would seldom hit the work on its records.

use pasc_traces::random::Random;

/// A run pauses between its parts, so that a fault can be aimed at one of them.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Part {
    /// Parsing the arguments, compiling, and loading a job's state.
    StartUp,
    /// Reading, sorting, handling and printing, up to `on end`.
    Records,
    /// The last checks and lines, and saving the results and the state.
    End,
}

impl Part {
    pub const ALL: [(Part, &str); 3] = [
        (Part::StartUp, "start-up"),
        (Part::Records, "records"),
        (Part::End, "end"),
    ];

    pub(super) fn draw(random: &mut Random) -> Part {
        match random.below(5) {
            0 => Part::StartUp,
            1..4 => Part::Records,
            _ => Part::End,
        }
    }
}
