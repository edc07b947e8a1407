//! `pasc send`: sends a message to a process of a running cluster and prints what it answers.

use crate::load::{self, Loaded, cluster};
use clap::Args;
use pasc_cluster::remote::{Session, from_json};
use pasc_console::exit::{Code, Failed};
use pasc_console::output::Standard;
use pasc_host::Span;
use pasc_lang::testing::Action;
use pasc_traces::{Whose, jsonl};
use pasc_vm::process::Options;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

const MIN_CONNECT_TIME: Duration = Duration::from_secs(5);

const EXAMPLES: &str = "\
Examples:
  pasc send cluster.toml counter 'Increment { by: 2 }'
  pasc send cluster.toml counter '{\"type\": \"Increment\", \"body\": {\"by\": 2}}'";

#[derive(Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct SendArgs {
    /// The cluster file
    cluster: PathBuf,
    /// Address of the process that receives the message
    to: String,
    /// The message, in the syntax of the pasc language or as JSON; see the examples below
    message: String,
    /// Address of the sender
    #[arg(long = "sender", value_name = "ADDRESS", default_value = "pasc-send")]
    from: String,
    /// Number of answers to wait for
    #[arg(long, value_name = "N", default_value_t = 1)]
    answers: u32,
    /// How long to wait for the answers
    #[arg(long, value_name = "DURATION", default_value = "5s", value_parser = Span::parse)]
    wait: Span,
    /// Override a setting of the cluster file, such as `nodes.port=9000`
    #[arg(long, value_name = "KEY=VALUE")]
    set: Vec<String>,
}

/// Sends the message.
pub(crate) fn send(args: &SendArgs) -> Result<Code, Failed> {
    let plan = cluster::plan(&args.cluster, &args.set)?;
    let members = &plan.members.all;
    let Some(member) = members.iter().find(|member| member.address == args.to) else {
        let addresses = members.iter().map(|member| member.address.as_str());
        let hint = pasc_traces::near::did_you_mean(&args.to, addresses);
        return Err(plan.error(format!("there is no process `{}`{hint}", args.to)));
    };
    let program = &plan.programs[member.kind];
    let frame = match args.message.trim_start().starts_with('{') {
        true => from_json(program, [&args.from, &args.to], &args.message)?,
        false => {
            let path = Path::new(&plan.config.process[member.kind].program);
            from_source(path, &member.options, args)?
        }
    };
    let endpoint = plan.endpoint(member.node)?;
    let unreachable = |error: std::io::Error| {
        let node = &plan.members.nodes[member.node];
        Failed::io(format!("{node} at {}: {error}", endpoint.address()))
    };
    let wait = Duration::from_micros(args.wait.0);
    let mut session = Session::open(&endpoint, wait.max(MIN_CONNECT_TIME)).map_err(unreachable)?;
    session.send(&frame).map_err(unreachable)?;
    let whose = Whose {
        program,
        own: &args.from,
    };
    let until = Instant::now() + wait;
    let mut out = Standard::new();
    for received in 0..args.answers {
        let answer = session.receive(until).map_err(|error| match error.kind() {
            ErrorKind::WouldBlock | ErrorKind::TimedOut => {
                let text = format!(
                    "{received} of {} answers within {}",
                    args.answers, args.wait
                );
                Failed::new(Code::Undecided, text)
            }
            _ => unreachable(error),
        })?;
        out.write(jsonl::output_line(whose, &answer, true).as_bytes())?;
        out.write(b"\n")?;
        out.flush()?;
    }
    if args.answers == 0 {
        session.close(until).map_err(unreachable)?;
    }
    Ok(Code::Done)
}

/// Lets the program itself make the message: in a test that sends it.
fn from_source(path: &Path, options: &Options, args: &SendArgs) -> Result<Vec<u8>, Failed> {
    let Loaded::Source(mut source) = load::load(path)? else {
        let text = format!(
            "{} has no source, so write the message as JSON",
            path.display()
        );
        return Err(Failed::usage(text));
    };
    source.text += &format!(
        "\ntest \"message\" {{\n    send {} from \"sender\"\n}}\n",
        args.message
    );
    let compiled = pasc_lang::compile_with(&source, pasc_lang::Options::with_tests);
    let mut compiled = compiled.map_err(|diagnostics| load::refused(&diagnostics, &source))?;
    // The source is not what was read. The node checks the message anyway.
    compiled.program.digest = None;
    let no_message = || Failed::usage("expected one message, such as `Increment { by: 2 }`");
    let test = compiled.tests.last().ok_or_else(no_message)?;
    let [step] = &test.steps[..] else {
        return Err(no_message());
    };
    let Action::Send(probe, _) = step.action else {
        return Err(no_message());
    };
    let probe = test.handler(probe);
    let frame = pasc_run::test::message(&compiled.program, options, probe, [&args.from, &args.to]);
    frame.map_err(|error| Failed::usage(format!("the message: {error}")))
}
