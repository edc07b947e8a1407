//! A customer with an account in a cluster, who asks for the balance again and again, and knows what is right.

use pasc_cluster::Plan;
use pasc_cluster::remote::{Session, from_json};
use pasc_console::exit::Failed;
use pasc_traces::{Whose, jsonl};
use serde_json::{Value as Json, json};
use std::io::{self};
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::sync::mpsc::Receiver;
use std::thread::sleep;
use std::time::{Duration, Instant};

/// Names, and what they own in cents.
pub(crate) const CUSTOMERS: [(&str, i64); 3] =
    [("Ann", 1_047_125), ("Bob", 125_094), ("Eve", 1_241_260)];

/// The process that speaks with the servers.
const GATEWAY: &str = "g1";
/// Between two requests of a customer. It keeps the load low, for all servers share one machine.
const PAUSE: Duration = Duration::from_millis(8);
/// The bit of a balance that flips. The store keeps balances as text, of which this makes the first digit a 9.
const BIT: u32 = 3;
/// How long a server needs at most to use the memory of a request again.
const SETTLES: Duration = Duration::from_millis(100);
const ATTEMPTS: u32 = 5;

/// What a customer reports.
pub(crate) enum Event {
    /// A bit has flipped, or why not.
    Flipped(Result<(), String>),
    Answer(Answer),
}

/// An answer to a customer.
pub(crate) struct Answer {
    pub(crate) customer: usize,
    /// Whether the customer asked for the balance.
    pub(crate) is_balance: bool,
    pub(crate) got: String,
    pub(crate) right: String,
    pub(crate) took: Duration,
}

impl Answer {
    pub(crate) fn is_wrong(&self) -> bool {
        self.got != self.right
    }
}

pub(crate) struct Customer {
    index: usize,
    plan: Arc<Plan>,
    /// The kind of the gateway.
    gateway: usize,
    session: Session,
    /// The number of the last call.
    number: i64,
    balance: i64,
}

impl Customer {
    pub(crate) fn connect(plan: Arc<Plan>, port: u16, index: usize) -> Result<Customer, Failed> {
        let mut members = plan.members.all.iter();
        let gateway = members.find(|member| member.address == GATEWAY);
        let gateway = gateway.ok_or_else(|| plan.error(format!("there is no `{GATEWAY}`")))?;
        Ok(Customer {
            index,
            gateway: gateway.kind,
            session: Session::open(
                &SocketAddr::from((Ipv4Addr::LOCALHOST, port)).into(),
                Duration::from_secs(60),
            )
            .map_err(lost)?,
            number: 0,
            balance: CUSTOMERS[index].1,
            plan,
        })
    }

    /// Asks until `report` returns false. `flips` brings the servers in which a bit of the balance is to flip.
    pub(crate) fn run(
        mut self,
        flips: &Receiver<i32>,
        report: impl Fn(Event) -> bool,
    ) -> Result<(), Failed> {
        let name = CUSTOMERS[self.index].0;
        self.call(&["put", name, &self.balance.to_string()])?;
        loop {
            if let Ok(server) = flips.try_recv() {
                let flipped = self.flip(server).map_err(|failed| failed.text.to_string());
                report(Event::Flipped(flipped));
            }
            // Every other call changes something, so that the servers have to agree.
            let is_balance = self.number % 2 == 1;
            let since = Instant::now();
            let (got, right) = match is_balance {
                true => (self.call(&["get", name])?, self.balance.to_string()),
                false => (self.visit()?, "ok".to_owned()),
            };
            let answer = Answer {
                customer: self.index,
                is_balance,
                got,
                right,
                took: since.elapsed(),
            };
            if !report(Event::Answer(answer)) {
                return Ok(());
            }
            sleep(PAUSE);
        }
    }

    fn call(&mut self, command: &[&str]) -> Result<String, Failed> {
        self.number += 1;
        let program = &self.plan.programs[self.gateway];
        let own = CUSTOMERS[self.index].0;
        let body = json!({ "number": self.number, "command": command });
        let call = json!({ "type": "Call", "body": body }).to_string();
        let call = from_json(program, [own, GATEWAY], &call)?;
        self.session.send(&call).map_err(lost)?;
        loop {
            // The gateway asks the servers again until one answers.
            let until = Instant::now() + Duration::from_secs(3600);
            let answer = self.session.receive(until).map_err(lost)?;
            let answer = jsonl::output_line(Whose { program, own }, &answer, true);
            let answer: Json = serde_json::from_str(&answer).unwrap_or_default();
            if answer["body"]["number"] == self.number {
                let value = answer["body"]["value"].as_str();
                return Ok(value.unwrap_or("nothing").to_owned());
            }
        }
    }

    /// Notes that the customer was there.
    fn visit(&mut self) -> Result<String, Failed> {
        let key = format!("last visit of {}", CUSTOMERS[self.index].0);
        self.call(&["put", &key, &self.number.to_string()])
    }

    /// The word that holds the balance in the memory of a server: a text of up to 8 bytes.
    fn word(&self) -> u64 {
        let text = self.balance.to_string();
        text.bytes()
            .rev()
            .fold(0, |word, byte| word << 8 | u64::from(byte))
    }

    /// Flips a bit of the balance in the memory of a server. To find the balance there, it is changed twice: only where
    /// the server keeps it, both changes appear.
    fn flip(&mut self, server: i32) -> Result<(), Failed> {
        for _ in 0..ATTEMPTS {
            let mut places = memory::find_word(server, self.word()).map_err(Failed::io)?;
            for cent in [1, -1] {
                self.balance += cent;
                self.call(&["add", CUSTOMERS[self.index].0, &cent.to_string()])?;
                // The store remembers the last answer to each user.
                self.visit()?;
                sleep(SETTLES);
                let word = self.word();
                places.retain(|place| memory::read_word(server, *place).is_ok_and(|is| is == word));
            }
            if let Some(place) = places.first() {
                return memory::flip_word(server, *place, BIT).map_err(Failed::io);
            }
        }
        Err(Failed::io("the balance was not found"))
    }
}

fn lost(error: io::Error) -> Failed {
    Failed::io(format!("the clients of the cluster: {error}"))
}

#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
use pasc_inject::native::attach as memory;

/// Other systems do not let a process change the memory of another one.
#[cfg(not(all(target_os = "linux", target_arch = "x86_64")))]
mod memory {
    use std::io::{Error, Result};

    pub(crate) fn find_word(_: i32, _: u64) -> Result<Vec<u64>> {
        Err(Error::other("this works only on Linux on x86-64"))
    }

    pub(crate) fn read_word(_: i32, _: u64) -> Result<u64> {
        Err(Error::other("this works only on Linux on x86-64"))
    }

    pub(crate) fn flip_word(_: i32, _: u64, _: u32) -> Result<()> {
        Err(Error::other("this works only on Linux on x86-64"))
    }
}
