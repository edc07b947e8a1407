//! Clients that write as fast as they get answers, each on a connection of its own.

use crate::Failed;
use crate::sample::median;
use std::rc::Rc;
use std::time::{Duration, Instant};
use tokio::task::LocalSet;

pub trait Client: 'static {
    /// Returns when the write is durable.
    async fn put(&mut self, key: String, value: Rc<[u8]>) -> Result<(), Failed>;
}

/// Lets each client write `size` new bytes to one of `keys` keys, again and again. Returns writes per second and their median
/// latency in ms.
pub async fn load<C: Client>(
    clients: Vec<C>,
    keys: usize,
    size: usize,
    warmup: Duration,
    time: Duration,
) -> Result<(f64, f64), Failed> {
    let start = Instant::now() + warmup;
    let end = start + time;
    let tasks = LocalSet::new();
    let mut running = Vec::new();
    for (index, mut client) in clients.into_iter().enumerate() {
        running.push(tasks.spawn_local(async move {
            let mut latencies = Vec::new();
            for number in index.. {
                let asked = Instant::now();
                if asked >= end {
                    break;
                }
                // As long as the keys of `pasc bench`.
                let key = format!("k{}", 1_000_000_000 + number * 7 % keys);
                let value = format!("{:x<size$}", format!("{index}:{number}"));
                client
                    .put(key, value.as_bytes().into())
                    .await
                    .map_err(|error| error.to_string())?;
                let answered = Instant::now();
                if (start..end).contains(&answered) {
                    latencies.push((answered - asked).as_secs_f64() * 1e3);
                }
            }
            Ok::<_, String>(latencies)
        }));
    }
    tasks.await;
    let mut latencies = Vec::new();
    for task in running {
        latencies.extend(task.await??);
    }
    Ok((
        latencies.len() as f64 / time.as_secs_f64(),
        median(latencies),
    ))
}
