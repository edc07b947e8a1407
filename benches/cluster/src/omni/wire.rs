//! Messages on a connection: their length in four bytes, then the message.

use crate::Failed;
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, BufReader};
use tokio::net::TcpStream;
use tokio::net::tcp::OwnedReadHalf;
use tokio::sync::mpsc::{UnboundedSender, unbounded_channel};

fn framed(message: &impl Serialize) -> Result<Vec<u8>, Failed> {
    let mut frame = vec![0; 4];
    postcard::to_extend(message, &mut frame)?;
    let length = (frame.len() - 4) as u32;
    frame[..4].copy_from_slice(&length.to_le_bytes());
    Ok(frame)
}

pub async fn send(
    stream: &mut (impl AsyncWrite + Unpin),
    message: &impl Serialize,
) -> Result<(), Failed> {
    Ok(stream.write_all(&framed(message)?).await?)
}

pub async fn receive<M: DeserializeOwned>(
    stream: &mut (impl AsyncRead + Unpin),
) -> Result<M, Failed> {
    let mut body = vec![0; stream.read_u32_le().await? as usize];
    stream.read_exact(&mut body).await?;
    Ok(postcard::from_bytes(&body)?)
}

/// Sends to the other side, without waiting for slow readers.
pub struct Link(UnboundedSender<Vec<u8>>);

impl Link {
    pub fn new(stream: TcpStream) -> Result<(BufReader<OwnedReadHalf>, Link), Failed> {
        stream.set_nodelay(true)?;
        let (reader, mut writer) = stream.into_split();
        let (sender, mut frames) = unbounded_channel::<Vec<u8>>();
        tokio::spawn(async move {
            while let Some(mut frame) = frames.recv().await {
                while let Ok(next) = frames.try_recv() {
                    frame.extend(next);
                }
                if writer.write_all(&frame).await.is_err() {
                    break;
                }
            }
        });
        Ok((BufReader::new(reader), Link(sender)))
    }

    /// Does nothing if the other side has gone.
    pub fn send(&self, message: &impl Serialize) -> Result<(), Failed> {
        let _ = self.0.send(framed(message)?);
        Ok(())
    }
}
