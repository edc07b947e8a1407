//! Exchanges messages with `servers/zookeeper/server/snapshots.pasc`. Each has one field, whose bytes are in Jute.

use crate::files::jute::Encoder;
use pasc_cluster::Plan;
use pasc_console::exit::Failed;
use pasc_vm::Program;
use pasc_vm::frame::{self, Frame, Header};

const KIND: &str = "server";
const SENDER: &str = "pasc-zookeeper";
/// The bytes before the content of a field in a message.
const LENGTH_BYTES: usize = 4;
/// About how much to put into one message.
pub(crate) const MESSAGE_BYTES: usize = 200_000;

/// The ZooKeeper server of a node.
pub(crate) struct Server<'p> {
    pub(crate) address: &'p str,
    program: &'p Program,
}

impl<'p> Server<'p> {
    pub(crate) fn of(plan: &'p Plan, node: usize) -> Result<Server<'p>, Failed> {
        let found = plan.on(node).find(|(_, kind)| kind.name == KIND);
        let (member, _) = found.ok_or_else(|| plan.error("the node has no ZooKeeper server"))?;
        Ok(Server {
            address: &member.address,
            program: &plan.programs[member.kind],
        })
    }

    pub(crate) fn frame(&self, message: &str, packed: &Encoder) -> Result<Vec<u8>, Failed> {
        let header = Header {
            fingerprint: self.fingerprint(message)?,
            incarnation: 0,
            number: 0,
            sender: SENDER.as_bytes(),
            destination: self.address.as_bytes(),
        };
        let length = (packed.bytes.len() as u32).to_le_bytes();
        frame::build(&header, &[&length, packed.bytes.as_slice()].concat()).map_err(Failed::io)
    }

    /// The field of the first frame among these outputs that is such a message.
    pub(crate) fn answer(&self, message: &str, outputs: &[u8]) -> Result<Vec<u8>, Failed> {
        let fingerprint = self.fingerprint(message)?;
        let mut frames = pasc_vm::process::Outputs::new(outputs).flat_map(Frame::parse);
        let found = frames.find(|frame| frame.fingerprint == fingerprint);
        let packed = found.and_then(|frame| frame.body.get(LENGTH_BYTES..));
        let missing = || {
            Failed::io(format!(
                "`{}` did not answer with `{message}`",
                self.address
            ))
        };
        packed.map(<[u8]>::to_vec).ok_or_else(missing)
    }

    fn fingerprint(&self, message: &str) -> Result<u64, Failed> {
        let program = self.program;
        let record = program.find_message(message);
        let record = record.and_then(|message| program.message_record(message));
        let unknown = || Failed::usage(format!("`{}` has no message `{message}`", self.address));
        Ok(program.types.fingerprint(record.ok_or_else(unknown)?))
    }
}
