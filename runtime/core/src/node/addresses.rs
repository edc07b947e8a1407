//! Chooses the address at which a node reaches each member of its service: the one in its settings, or the one that the service has stored.
//!
//! `pasc members add` stores a line with the member's node, its address and its processes. The line may end in *marks*:
//!
//! - `n3/was/HASH` names an address that the member has left. The settings win over the stored address, unless they still have such an
//!   address. So an old `--members` does not undo a move, and a new one still takes effect. While the member is silent at the stored
//!   address, the node looks for it at the former one from time to time, and stays there if the member has moved back.
//! - `n3/in/TOKEN` says that a restored cluster with this founder has stored the line. A restored cluster ignores the lines that came with
//!   its backup, because they lead to the machines of the old cluster.
//!
//! Before a gateway stores an address, it has its node *try* that address for a moment. Whatever is stored or tried, a node never leaves an
//! address at which a voter answers. `servers/paxos/service/operator.pasc` has the gateway's side.

use super::{Core, Driver};
use crate::settings::Peer;
use crate::system::Level;
use pasc_host::guard::{Damaged, both, twice};
use pasc_host::seeking::{Request, Sighting};
use std::collections::BTreeMap;

/// How long a node tries an address, in microseconds.
const TRIAL: u64 = 3_000_000;
/// It then waits this long before it tries the same again, so that a member can return to its usual address meanwhile.
const PAUSE: u64 = 2_000_000;
/// How long a member must be silent at its stored address before a node tries the former address in its settings.
const SILENCE: u64 = 10_000_000;
/// How many former addresses a line passes on to the next.
const MAX_FORMER: usize = 16;

/// By the name of the node.
pub(super) type Addresses = BTreeMap<String, Known>;

pub(super) struct Known {
    peer: Peer,
    /// The address in the settings.
    listed: Option<String>,
    stored: Option<Stored>,
    /// The address that was tried last, and the uptime at which that began.
    trial: Option<(String, u64)>,
    whereabouts: Whereabouts,
}

/// Where a member is thought to be, if the settings have an address that it has left. The times are uptimes.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Whereabouts {
    Moved { heard: u64 },
    SoughtAtFormer { since: u64 },
    Back,
}

#[derive(PartialEq, Eq)]
struct Stored {
    place: String,
    marks: Vec<String>,
}

fn former_prefix(node: &str) -> String {
    format!("{node}/was/")
}

fn cluster_prefix(node: &str) -> String {
    format!("{node}/in/")
}

/// An address may be longer than earlier releases allow a word of the line to be.
pub fn former_mark(node: &str, place: &str) -> String {
    let hash = crc32fast::hash(place.as_bytes());
    format!("{}{hash:08x}", former_prefix(node))
}

impl Core {
    pub(super) fn handle_address_request(
        &mut self,
        driver: &mut impl Driver,
        process: usize,
        request: &Request,
    ) -> Result<(), Damaged> {
        let (Request::Stored { line } | Request::Seek { line, .. }) = *request;
        let (marks, words): (Vec<&str>, Vec<&str>) = line
            .split_whitespace()
            .partition(|word| word.contains("/was/") || word.contains("/in/"));
        let words = words.join(" ");
        let Some((peer, place)) = self.check_peer(driver, &words)? else {
            return Ok(());
        };
        let node = peer.name.clone();
        let link = self.find_link(node.as_bytes());
        let now = self.system.uptime();
        let known = self.addresses.entry(node.clone()).or_insert_with(|| Known {
            peer,
            listed: link.and_then(|link| driver.place(link)),
            stored: None,
            trial: None,
            whereabouts: Whereabouts::Moved { heard: now },
        });
        match *request {
            Request::Stored { .. } => {
                let stored = Some(Stored {
                    place: place.to_owned(),
                    marks: marks.into_iter().map(str::to_owned).collect(),
                });
                if known.stored != stored {
                    known.stored = stored;
                    known.trial = None;
                    known.whereabouts = Whereabouts::Moved { heard: now };
                }
            }
            Request::Seek { tries, .. } => {
                let is_due = known.trial.as_ref().is_none_or(|(tried, since)| {
                    now >= since + if tried == place { TRIAL + PAUSE } else { TRIAL }
                });
                if tries && is_due {
                    known.trial = Some((place.to_owned(), now));
                }
            }
        }
        self.follow_address(driver, &node)?;
        if let Request::Seek { asker, .. } = *request {
            self.answer_seek(driver, process, [asker, line, &node, place])?;
        }
        Ok(())
    }

    /// Call this regularly, because trials end, and the identity and the voters change.
    pub(super) fn follow_addresses(&mut self, driver: &mut impl Driver) -> Result<(), Damaged> {
        let nodes = Vec::from_iter(self.addresses.keys().cloned());
        let mut nodes = nodes.iter();
        nodes.try_for_each(|node| self.follow_address(driver, node))
    }

    fn follow_address(&mut self, driver: &mut impl Driver, node: &str) -> Result<(), Damaged> {
        self.follow_whereabouts(driver, node)?;
        let places = twice("the address of a peer", |_| self.new_place(driver, node))?;
        let [Some(first), Some(second)] = places else {
            return Ok(());
        };
        let peers = both(|_| self.addresses[node].peer.clone());
        self.link_peer(driver, [(&peers[0], &first), (&peers[1], &second)])
    }

    /// The address that the link to a node should have, unless it stays as it is.
    fn new_place(&self, driver: &impl Driver, node: &str) -> Result<Option<String>, Damaged> {
        let known = &self.addresses[node];
        let now = self.system.uptime();
        let trial = known.trial.as_ref();
        let running = trial.filter(|(_, since)| now < since + TRIAL);
        let expected = match known.whereabouts {
            Whereabouts::Moved { .. } => self.expected_place(known)?,
            Whereabouts::SoughtAtFormer { .. } | Whereabouts::Back => known.listed.as_deref(),
        };
        let Some(wanted) = running.map(|(place, _)| place.as_str()).or(expected) else {
            return Ok(None);
        };
        let link = self.find_link(node.as_bytes());
        let stays = self.found_place(driver, node).is_some_and(|found| {
            self.is_voter(known) || trial.is_some_and(|(tried, _)| *tried == found)
        });
        if stays || link.and_then(|link| driver.place(link)).as_deref() == Some(wanted) {
            return Ok(None);
        }
        Ok(Some(wanted.to_owned()))
    }

    /// Decides between the stored address of a member and the former one in the settings.
    fn follow_whereabouts(&mut self, driver: &impl Driver, node: &str) -> Result<(), Damaged> {
        let known = &self.addresses[node];
        let now = self.system.uptime();
        let mut next = Whereabouts::Moved { heard: now };
        if let Some(listed) = known.listed.as_deref()
            && let Some(stored) = self.expected_place(known)?.filter(|it| *it != listed)
        {
            next = self.next_whereabouts(driver, known, listed);
            let text = if next == Whereabouts::Back {
                format!(
                    "{node} has moved back from {stored} to {listed}. Store that address with `pasc members … add`"
                )
            } else {
                format!(
                    "{node} has moved from {listed} to {stored}, so this node prefers that address to the one in its `--members`. \
                     Correct that list before the next start"
                )
            };
            self.log.remind(Level::Warning, &text);
            if matches!(next, Whereabouts::SoughtAtFormer { .. }) && next != known.whereabouts {
                self.membership.seek_at_former(node, listed);
            }
        }
        if !matches!(next, Whereabouts::SoughtAtFormer { .. }) {
            self.membership.end_seeking(node);
        }
        if let Some(known) = self.addresses.get_mut(node) {
            known.whereabouts = next;
        }
        Ok(())
    }

    fn next_whereabouts(&self, driver: &impl Driver, known: &Known, former: &str) -> Whereabouts {
        let (node, now) = (known.peer.name.as_str(), self.system.uptime());
        let moved = Whereabouts::Moved { heard: now };
        // An operator's trial must find the link at the address that it has asked for.
        let trial = known.trial.as_ref();
        if trial.is_some_and(|(place, since)| place != former && now < since + TRIAL) {
            return moved;
        }
        match known.whereabouts {
            Whereabouts::Moved { .. } if self.found_place(driver, node).is_some() => moved,
            Whereabouts::Moved { heard } if now >= heard + SILENCE && self.is_voter(known) => {
                Whereabouts::SoughtAtFormer { since: now }
            }
            Whereabouts::SoughtAtFormer { .. } if self.membership.has_answered(node, former) => {
                Whereabouts::Back
            }
            Whereabouts::SoughtAtFormer { since } if now >= since + TRIAL => moved,
            Whereabouts::Back if self.membership.misplaced_members().contains(node) => moved,
            unchanged => unchanged,
        }
    }

    /// The address at which a node answers now.
    fn found_place(&self, driver: &impl Driver, node: &str) -> Option<String> {
        let link = self.find_link(node.as_bytes())?;
        let place = driver.place(link).filter(|_| driver.is_linked(link))?;
        self.membership.has_answered(node, &place).then_some(place)
    }

    /// The roster names a voter without a link after its process.
    fn is_voter(&self, known: &Known) -> bool {
        let mut names = known.peer.processes.iter().chain([&known.peer.name]);
        names.any(|name| self.membership.is_voter(name))
    }

    /// The stored line, unless it is from before a restore.
    fn own_line<'k>(&self, known: &'k Known) -> Result<Option<&'k Stored>, Damaged> {
        let identity = self.membership.identity()?;
        let prefix = cluster_prefix(&known.peer.name);
        Ok(known.stored.as_ref().filter(|stored| {
            let mut marks = stored.marks.iter();
            match marks.find_map(|mark| mark.strip_prefix(&prefix)) {
                _ if !identity.is_continued() => true,
                Some(token) => identity.has_founder(token),
                // Earlier releases add members without a mark. A restore lists all its voters, so any other one has joined since.
                None => known.listed.is_none() && self.is_voter(known),
            }
        }))
    }

    /// Where a node should be, apart from any trial.
    fn expected_place<'k>(&self, known: &'k Known) -> Result<Option<&'k str>, Damaged> {
        let listed = known.listed.as_deref();
        let stored = self.own_line(known)?.filter(|stored| {
            listed.is_none_or(|listed| {
                let mark = former_mark(&known.peer.name, listed);
                stored.marks.contains(&mark)
            })
        });
        Ok(stored.map(|stored| stored.place.as_str()).or(listed))
    }

    /// The marks that a line with this address needs for this node to follow it.
    fn marks_for(&self, known: &Known, place: &str) -> Result<Vec<String>, Damaged> {
        let node = &known.peer.name;
        let stored = self.own_line(known)?;
        let earlier = stored.iter().flat_map(|stored| stored.marks.iter().rev());
        let earlier = earlier.filter(|mark| mark.starts_with(&former_prefix(node)));
        let left = known
            .listed
            .iter()
            .chain(stored.map(|stored| &stored.place));
        let mut marks = Vec::from_iter(earlier.take(MAX_FORMER).cloned());
        marks.reverse();
        marks.extend(left.map(|left| former_mark(node, left)));
        marks.retain(|mark| *mark != former_mark(node, place));
        Ok(marks)
    }

    fn answer_seek(
        &mut self,
        driver: &impl Driver,
        process: usize,
        [asker, line, node, place]: [&str; 4],
    ) -> Result<(), Damaged> {
        let known = &self.addresses[node];
        let identity = self.membership.identity()?;
        let mut marks = self.marks_for(known, place)?;
        let seeker = &self.processes[process];
        let is_stored = self.own_line(known)?.is_some_and(|own| own.place == place);
        if let Some(token) = identity.id().filter(|_| identity.is_continued())
            && asker == seeker.address()
        {
            marks.insert(0, format!("{}{token}", cluster_prefix(node)));
        }
        let sighting = Sighting {
            asker,
            line,
            found: &self.found_place(driver, node).unwrap_or_default(),
            marks: &marks.join(" "),
            is_voter: self.is_voter(known),
            is_expected: self.expected_place(known)? == Some(place),
            is_stored,
        };
        if let Some(input) = seeker
            .control()
            .seeking()
            .answer(seeker.address(), &sighting)
        {
            self.processes.enqueue(process, input, None);
        }
        Ok(())
    }
}
