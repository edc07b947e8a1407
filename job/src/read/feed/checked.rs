//! Reads the inputs with two [`Feed`]s, for the commands that pass records on without running them.

use super::{Feed, Reading};
use crate::describe::doubts::{Policy, Tally};
use crate::read::intake::way_in;
use crate::read::{Form, Parser, Step};
use pasc_console::exit::Failed;
use pasc_console::report::say;
use pasc_traces::doubt::Doubt;
use pasc_traces::phrase;
use pasc_traces::phrase::Phrase;
use pasc_traces::phrase::switch;
use pasc_traces::{Problem, Record, Unusable, Whose, jsonl};

/// Gives only what both feeds have found.
pub struct Records<'a> {
    feeds: [Feed<'a>; 2],
    /// The next ordinal of each feed, if the records need new ones.
    ordinals: [Option<u64>; 2],
    /// Those that the caller has not taken yet.
    pub doubts: Vec<Doubt>,
    tally: Tally,
}

impl<'a> Records<'a> {
    pub fn open(reading: &'a Reading, whose: Whose<'a>) -> Result<Records<'a>, Unusable> {
        let [first_open, second_open] = way_in();
        let feed = |open| Feed::open(reading, vec![whose], open);
        let first = jsonl::first_ordinal(whose.program);
        Ok(Records {
            feeds: [feed(first_open)?, feed(second_open)?],
            ordinals: [reading.is_rearranged().then_some(first); 2],
            doubts: Vec::new(),
            tally: Tally::default(),
        })
    }

    pub fn feed(&self) -> &Feed<'a> {
        &self.feeds[0]
    }

    pub fn form(&self) -> Form {
        self.feed().parser().map_or(Form::Jsonl, Parser::form)
    }

    /// The next record; `None` at the end.
    pub fn read(&mut self) -> Result<Option<Record>, Problem> {
        Ok(self.read_both()?.map(|[first, _]| first))
    }

    /// Each feed's copy of the next record.
    fn read_both(&mut self) -> Result<Option<[Record; 2]>, Problem> {
        loop {
            let steps = match [0, 1].map(|side| self.step(side)) {
                [Ok(first), Ok(second)] if first == second => Ok([first, second]),
                [Err(first), Err(second)] if first == second => Err(first),
                [Err(Problem::Broken(why)), _] | [_, Err(Problem::Broken(why))]
                    if why.is_from_system() =>
                {
                    Err(Problem::Broken(why))
                }
                _ => Err(self.corrupted()),
            };
            self.feeds[1].doubts.clear();
            self.doubts.extend(self.feeds[0].doubts.drain(..));
            match steps? {
                [Step::Record(_, first), Step::Record(_, second)] => {
                    return Ok(Some([first, second]));
                }
                [Step::End, Step::End] => {
                    self.tally.notes().for_each(say);
                    return Ok(None);
                }
                [Step::Skipped, Step::Skipped] => {}
                _ => return Err(self.corrupted()),
            }
        }
    }

    fn corrupted(&self) -> Problem {
        Problem::Corrupted(format!(
            "{}: the trace was not read as it is in the file: a bit flipped in memory, or the file changed meanwhile; run it again",
            self.feed().place()
        ))
    }

    /// Each feed's copy of the next record. A doubt fails unless the policy allows it.
    pub fn read_judged(&mut self, policy: &Policy) -> Result<Option<[Record; 2]>, Failed> {
        loop {
            let read = self.read_both();
            let malformed = match &read {
                Err(Problem::Malformed(doubt)) => Some(Doubt::clone(doubt)),
                _ => None,
            };
            let skipped = malformed.filter(|doubt| policy.allows(doubt));
            let is_skipped = skipped.is_some();
            for doubt in self.doubts.drain(..).chain(skipped) {
                policy.judge(&doubt)?;
                if self.tally.add(doubt.cause) {
                    say(format!("warning: {}", doubt.text()));
                }
            }
            if !is_skipped {
                return read.map_err(|problem| skippable(problem, self.feed().parser()));
            }
        }
    }

    fn step(&mut self, side: usize) -> Result<Step, Problem> {
        let feed = &mut self.feeds[side];
        match (feed.step()?, &mut self.ordinals[side]) {
            (Step::Record(process, record), _) if feed.last.repeated.is_some() => {
                feed.doubts.extend(feed.overlap(process, &record));
                Ok(Step::Skipped)
            }
            (Step::Record(process, record), Some(next)) => {
                *next += 1;
                Ok(Step::Record(process, record.renumbered(*next - 1)))
            }
            (step, _) => Ok(step),
        }
    }
}

/// The failure of a command that has the option `--skip-malformed`.
pub fn skippable(problem: Problem, parser: Option<&Parser>) -> Failed {
    let can_go_on = matches!(problem, Problem::Malformed(_));
    let mut failed = Failed::from(problem);
    if can_go_on {
        failed.text += phrase!("; {} goes on after it", switch("skip-malformed"));
    }
    let advice = parser.filter(|_| can_go_on).and_then(Parser::advice);
    for hint in advice.into_iter().chain(unconfirmed(parser)) {
        failed.text += phrase!("\n   = {}", hint);
    }
    failed
}

/// What to add to a failure inside a gzip archive.
pub(crate) fn unconfirmed(parser: Option<&Parser>) -> Option<Phrase> {
    let is_unconfirmed = parser.is_some_and(|parser| parser.is_unpacking() && parser.records() > 0);
    is_unconfirmed.then(|| phrase!("the checksum at the end of the gzip archive has not confirmed the earlier records, so all results so far are doubtful"))
}
