//! A tokio service that keeps its accounts in `bank.pasc`.
//!
//! `bank DIRECTORY [plain]` prints the address on which it listens. Each request is a line of JSON, such as
//! `{"Deposit": {"account": "ann", "amount": 5}}`, and so is each answer.

use pasc_embed::{Durable, include_program};
use serde::{Deserialize, Serialize};
use std::{env, error::Error, io};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};

#[derive(Serialize, Deserialize)]
enum Request {
    Deposit { account: String, amount: i64 },
    Read { account: String },
}

#[derive(Serialize, Deserialize, PartialEq)]
enum Reply {
    Balance { amount: i64 },
    Full,
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn Error>> {
    env_logger::init();
    let program = include_program!("examples/bank.pasc");
    let bank = match &env::args().collect::<Vec<_>>()[..] {
        [_, directory] => Durable::open_or_create(program, directory).await?,
        [_, directory, mode] if mode == "plain" => {
            Durable::open_or_create(program.plain(), directory).await?
        }
        _ => return Err("usage: bank DIRECTORY [plain]".into()),
    };
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    println!("{}", listener.local_addr()?);
    loop {
        tokio::spawn(serve(listener.accept().await?.0, bank.clone()));
    }
}

async fn serve(mut client: TcpStream, bank: Durable<Request, Reply>) -> io::Result<()> {
    let (reader, mut writer) = client.split();
    let mut lines = BufReader::new(reader).lines();
    while let Some(line) = lines.next_line().await? {
        let answer = match serde_json::from_str(&line) {
            Ok(request) => bank.call(&request).await.map_err(|error| error.to_string()),
            Err(error) => Err(error.to_string()),
        };
        let answer = serde_json::to_string(&answer)? + "\n";
        writer.write_all(answer.as_bytes()).await?;
    }
    Ok(())
}
