//! Reads from the sockets for the core, and writes to the clients.

use super::Node;
use crate::clients::{Closing, Received};
use crate::net::Route;
use pasc_core::error::Halt;
use pasc_core::node::Driver;

impl Node {
    pub(super) fn read_client(
        &mut self,
        client: usize,
        buffer: &mut [u8],
        pause_bytes: usize,
    ) -> Result<(), Halt> {
        let poller = &mut self.sockets.network.poller;
        match self.sockets.clients.read(
            client,
            buffer,
            pause_bytes,
            &self.core.processes,
            poller,
        )? {
            Received::Nothing => {}
            Received::End => self.core.hang_up(&mut self.sockets, client)?,
            Received::Damaged => {
                self.hardware.report_damaged_request();
                self.core.hang_up(&mut self.sockets, client)?;
            }
            Received::Request(request) => {
                let began = self.core.clock.now();
                let is_handled =
                    self.core
                        .deliver(&mut self.sockets, request.process, request.frame)?;
                self.sockets
                    .clients
                    .charge(client, began, self.core.clock.now());
                match is_handled {
                    true => self.sockets.clients.finish_read(
                        client,
                        &request,
                        &mut self.sockets.network.poller,
                    ),
                    false => self.core.hang_up(&mut self.sockets, client)?,
                }
            }
        }
        Ok(())
    }

    pub(super) fn read_guest(&mut self, guest: usize, buffer: &mut [u8]) -> Result<(), Halt> {
        let Some(arrivals) = self
            .sockets
            .peers
            .read(guest, buffer, &mut self.sockets.network)
        else {
            return Ok(());
        };
        for frame in &arrivals.frames {
            if self.sockets.peers.admit(
                &mut self.core.membership,
                guest,
                frame,
                &mut self.sockets.network,
            )? {
                match self.core.receive(&mut self.sockets, frame)? {
                    Some(Route::Client(client)) => {
                        self.sockets
                            .clients
                            .relay(client, frame, &mut self.sockets.network.poller)
                    }
                    Some(route @ Route::Guest(_)) => self.sockets.send(route, frame, false),
                    _ => {}
                }
            }
        }
        Ok(self
            .sockets
            .peers
            .finish_read(guest, &arrivals, &mut self.sockets.network)?)
    }

    pub(super) fn write_client(&mut self, client: usize) -> Result<(), Halt> {
        match self
            .sockets
            .clients
            .write(client, &mut self.sockets.network.poller)?
        {
            Some(closing) => self.close_client(client, closing),
            None => Ok(()),
        }
    }

    pub(super) fn close_client(&mut self, client: usize, closing: Closing) -> Result<(), Halt> {
        if closing == Closing::CutOff {
            self.sockets.clients.report_cut_off(client);
        }
        self.stop_reading(client)?;
        self.sockets
            .clients
            .close(client, closing, &mut self.sockets.network);
        Ok(())
    }

    /// Stops reading from a client, and tells its process.
    fn stop_reading(&mut self, client: usize) -> Result<(), Halt> {
        let closed = self
            .sockets
            .clients
            .stop_reading(client, &self.core.processes);
        closed.map_or(Ok(()), |closed| {
            self.core.deliver_input(&mut self.sockets, &closed)
        })
    }
}
