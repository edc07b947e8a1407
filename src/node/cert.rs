//! `pasc cert`: creates a small authority, and issues and renews its certificates.

use super::logging::escaped;
use crate::load::cluster;
use clap::{Args, Subcommand, value_parser};
use pasc_cluster::Plan;
use pasc_cluster::authority::{Authority, Holder, Listed};
use pasc_console::exit::{Code, Failed};
use pasc_console::output::print;
use pasc_host::cluster_file::Tls;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

const EXAMPLES: &str = "\
Examples:
  Create an authority, an administrator and three nodes in ./tls:
    pasc cert init n1=zk1.example.com n2=zk2.example.com n3=zk3.example.com,10.0.0.3

  The same for all nodes of a cluster file, which then needs a line `[tls]`:
    pasc cert init --cluster cluster.toml

  Renew all certificates; running nodes notice the new files:
    pasc cert renew";

#[derive(Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct CertArgs {
    #[command(subcommand)]
    action: Action,
    /// Directory of the certificates and keys [default: tls]
    #[arg(long, value_name = "DIRECTORY", global = true)]
    dir: Option<PathBuf>,
    /// How long new certificates are valid
    #[arg(long, value_name = "N", global = true, default_value_t = 365, value_parser = value_parser!(u32).range(1..=36_500))]
    days: u32,
}

#[derive(Subcommand)]
enum Action {
    /// Create an authority, and certificates for an administrator and for nodes
    Init {
        /// A node's name, and the host names and IP addresses by which others reach it
        #[arg(value_name = "NODE=HOST,…")]
        nodes: Vec<Holder>,
        /// Take the nodes, their hosts and the directory from this cluster file
        #[arg(long, value_name = "FILE", conflicts_with = "nodes")]
        cluster: Option<PathBuf>,
    },
    /// Issue certificates for further nodes
    Node {
        /// A node's name, and the host names and IP addresses by which others reach it
        #[arg(value_name = "NODE=HOST,…", required = true)]
        nodes: Vec<Holder>,
    },
    /// Issue a certificate for a further administrator
    Admin {
        /// The administrator's name
        #[arg(value_name = "NAME", value_parser = Holder::admin)]
        holder: Holder,
    },
    /// Issue a certificate for a client of a TLS port
    Client {
        /// The client's name
        #[arg(value_name = "NAME", value_parser = Holder::client)]
        holder: Holder,
    },
    /// Show the certificates, and when they expire
    List,
    /// Replace certificates and their keys with new ones for the same names
    Renew {
        /// Their files, such as `node-n1.pem` [default: all]
        #[arg(value_name = "FILE")]
        files: Vec<PathBuf>,
    },
    /// Add a new authority and replace ca.key with its key; the old authority stays trusted
    Rotate,
    /// Stop trusting the old authorities, after `rotate` and `renew`
    Retire,
}

pub(crate) fn cert(args: &CertArgs) -> Result<Code, Failed> {
    let (directory, days) = (
        args.dir.as_deref().unwrap_or(Tls::DIRECTORY.as_ref()),
        args.days,
    );
    let open = || Authority::open(directory);
    let (verb, listed) = match &args.action {
        Action::Init {
            cluster: Some(file),
            ..
        } => {
            let plan = cluster::plan(file, &[])?;
            let beside = file.with_file_name(Tls::DIRECTORY);
            let directory = args.dir.as_deref().or(plan.tls_directory());
            (
                "created ",
                init(directory.unwrap_or(&beside), &nodes_of(&plan)?, days)?,
            )
        }
        Action::Init { nodes, .. } => ("created ", init(directory, nodes, days)?),
        Action::Node { nodes } => ("created ", open()?.issue(nodes, days)?),
        Action::Admin { holder } | Action::Client { holder } => (
            "created ",
            open()?.issue(std::slice::from_ref(holder), days)?,
        ),
        Action::List => ("", open()?.list()?),
        Action::Renew { files } => {
            let names: Vec<_> = files
                .iter()
                .map(|file| file.file_name().unwrap_or_default().to_string_lossy())
                .collect();
            let stems: Vec<_> = names
                .iter()
                .map(|name| name.trim_end_matches(".pem"))
                .collect();
            ("replaced ", open()?.renew(&stems, days)?)
        }
        Action::Rotate => ("added to ", vec![open()?.rotate(days)?]),
        Action::Retire => ("left in ", vec![open()?.retire()?]),
    };
    let lines = listed
        .iter()
        .map(|listed| format!("{verb}{}\n", escaped(&describe(listed))));
    print(lines.collect::<String>())?;
    Ok(Code::Done)
}

fn init(directory: &Path, nodes: &[Holder], days: u32) -> Result<Vec<Listed>, Failed> {
    Authority::create(directory, &[&[Holder::first_admin()], nodes].concat(), days)
}

fn nodes_of(plan: &Plan) -> Result<Vec<Holder>, Failed> {
    let holder = |(index, name): (usize, &String)| {
        let place = plan.place(index)?;
        let host = place.rsplit_once(':').unwrap_or_default().0;
        Holder::node(name, &[host]).map_err(|error| plan.error(error))
    };
    plan.members.nodes.iter().enumerate().map(holder).collect()
}

fn describe((path, certificate): &Listed) -> String {
    let names = [
        std::slice::from_ref(&certificate.common_name),
        &certificate.hosts,
    ]
    .concat();
    let tense = match certificate.expires < SystemTime::now() {
        true => "expired",
        false => "expires",
    };
    let when = humantime::format_rfc3339_seconds(certificate.expires);
    format!("{}: {}; {tense} {when}", path.display(), names.join(", "))
}
