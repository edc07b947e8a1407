//! Runs the blocks of a campaign on several threads.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;

/// How many faults, or classes of faults, a block has. An interruption loses one block per thread.
pub(crate) const BLOCK_SIZE: usize = 256;

/// A worker thread could not be started, or panicked.
#[derive(Debug)]
pub struct WorkerError(pub String);

/// The threads of a campaign.
#[derive(Clone, Copy, Debug)]
pub struct Workers {
    /// How many threads to start; at least 1.
    pub threads: usize,
    /// The size of each thread's stack.
    pub stack_bytes: usize,
}

impl Workers {
    /// Calls `work` once on each thread, with the thread's number, and waits for all of them.
    pub fn run<T: Send, E: Send + From<WorkerError>>(
        self,
        work: impl Fn(usize) -> Result<T, E> + Sync,
    ) -> Result<Vec<T>, E> {
        let work = &work;
        let results: Vec<Result<T, E>> = thread::scope(|scope| {
            let spawn = |number| {
                let builder = thread::Builder::new().stack_size(self.stack_bytes);
                builder.spawn_scoped(scope, move || work(number))
            };
            let spawned: Vec<_> = (0..self.threads).map(spawn).collect();
            let joined = spawned.into_iter().map(|thread| {
                let thread = thread.map_err(|error| WorkerError(error.to_string()))?;
                let died = |_| WorkerError("a worker of the campaign died".to_owned());
                thread.join().map_err(died)?
            });
            joined.collect()
        });
        results.into_iter().collect()
    }

    /// Fills in the `blocks` that have no result yet; the others were read from a resume file.
    ///
    /// Each thread calls `start` with its number, and gets the function that runs one block. A thread
    /// gets its blocks in ascending order. No more blocks are begun after an error, or after a result
    /// that `is_enough`.
    pub fn run_blocks<T: Send, E: Send + From<WorkerError>, F: FnMut(usize) -> Result<T, E>>(
        self,
        blocks: &mut [Option<T>],
        is_enough: impl Fn(&T) -> bool + Sync,
        start: impl Fn(usize) -> Result<F, E> + Sync,
    ) -> Result<(), E> {
        let is_pending = |block: &usize| blocks[*block].is_none();
        let pending: Vec<usize> = (0..blocks.len()).filter(is_pending).collect();
        if pending.is_empty() || blocks.iter().flatten().any(&is_enough) {
            return Ok(());
        }
        let next = AtomicUsize::new(0);
        let finished = self.run(|thread| -> Result<_, E> {
            let mut run_block = start(thread)?;
            let mut finished = Vec::new();
            while let Some(&block) = pending.get(next.fetch_add(1, Ordering::Relaxed)) {
                let result = run_block(block);
                if result.as_ref().map_or(true, &is_enough) {
                    next.store(pending.len(), Ordering::Relaxed);
                }
                finished.push((block, result?));
            }
            Ok(finished)
        })?;
        for (block, result) in finished.into_iter().flatten() {
            blocks[block] = Some(result);
        }
        Ok(())
    }
}
