//! The options of all commands.

use crate::Failed;
use std::path::{Path, PathBuf};
use std::time::Duration;

pub struct Args {
    pub rounds: usize,
    pub time: Duration,
    /// Empty for the default of the command.
    pub clients: Vec<usize>,
    pub directory: PathBuf,
    pub json: Option<PathBuf>,
}

impl Args {
    pub fn read(given: &[&str]) -> Result<Args, Failed> {
        let mut args = Args {
            rounds: 5,
            time: Duration::from_secs(2),
            clients: Vec::new(),
            directory: Path::new(env!("CARGO_MANIFEST_DIR")).join(".pasc"),
            json: None,
        };
        for pair in given.chunks(2) {
            let [option, value] = pair else {
                return Err(format!("`{}` needs a value", pair[0]).into());
            };
            match *option {
                "--rounds" => args.rounds = value.parse::<usize>()?.max(1),
                "--seconds" => args.time = Duration::try_from_secs_f64(value.parse()?)?,
                "--clients" => {
                    args.clients = value.split(',').map(str::parse).collect::<Result<_, _>>()?;
                }
                "--directory" => args.directory = value.into(),
                "--json" => args.json = Some(value.into()),
                _ => return Err(format!("there is no option `{option}`").into()),
            }
        }
        Ok(args)
    }

    /// Writes the samples to the file of `--json`, or else to the standard output.
    pub fn save(&self, samples: &[serde_json::Value]) -> Result<(), Failed> {
        let text = serde_json::to_string_pretty(samples)? + "\n";
        match &self.json {
            Some(file) => std::fs::write(file, text)?,
            None => print!("{text}"),
        }
        Ok(())
    }

    /// How long to send requests before the measurement starts.
    pub fn warmup(&self) -> Duration {
        self.time / 5
    }
}
