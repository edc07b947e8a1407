//! `pasc serve zookeeper --config`: runs one server with ZooKeeper's settings, and with its data unless ours is newer.
//! `pasc zookeeper check` takes the same steps, but changes nothing.

use super::directory::is_in_use;
use super::layout::Layout;
use super::options::{Builtin, ServeArgs};
use super::{FILE, directory, give_to_owner, node_args, restore_nodes};
use crate::load::cluster;
use crate::node::{NodeArgs, logging, node_after};
use pasc_cluster::{Plan, check_is_protected, check_writable};
use pasc_console::exit::{Code, Failed};
use pasc_console::output::print;
use pasc_console::report::say;
use pasc_host::log::MARK;
use pasc_zookeeper::{Directories, Handover, Source, ZooCfg};
use std::net::TcpListener;
use std::path::{Path, PathBuf};

const UNPROTECTED: &str = "anyone who reaches the port between the members could read and change all data; \
                           protect it with `--tls DIRECTORY`, or allow it with `--insecure`";

pub(crate) struct Replacement<'a> {
    args: &'a ServeArgs,
    zoo_cfg: ZooCfg,
    layout: Layout,
    data: PathBuf,
}

impl<'a> Replacement<'a> {
    /// With `has_certificates`, ours replace those of ZooKeeper between the members.
    pub(crate) fn new(
        args: &'a ServeArgs,
        path: &Path,
        has_certificates: bool,
    ) -> Result<Self, Failed> {
        let data = args.data.clone().unwrap_or(Directories::read(path)?.own());
        let with = |zoo_cfg| {
            let (layout, data) = (Layout::from_zoo_cfg(args, &zoo_cfg, &data)?, data.clone());
            Ok(Replacement {
                args,
                zoo_cfg,
                layout,
                data,
            })
        };
        let as_member = || ZooCfg::read_as_member(path, has_certificates).and_then(with);
        if directory::holds_member(&data) {
            let member = as_member()?;
            let problem = format!(
                "{} holds a member of an ensemble, so the file needs at least its own `server.N` line",
                data.display()
            );
            return member
                .zoo_cfg
                .id()
                .map(|_| member)
                .ok_or_else(|| Failed::in_file(path, problem));
        }
        let mut zoo_cfg = ZooCfg::read(path, has_certificates)?;
        if zoo_cfg.expects_to_grow() && !standalone_state(&data).join(MARK).exists() {
            // A standalone server needs neither `myid` nor TLS, and commands that lack them must keep working.
            match as_member() {
                Ok(member) if has_certificates || member.is_protected() => return Ok(member),
                other => {
                    let why = other
                        .err()
                        .map_or(UNPROTECTED.to_owned(), |it| it.text.to_string());
                    let warning = format!("running standalone, without `reconfig`: {why}");
                    zoo_cfg.warnings.push(warning);
                }
            }
        }
        with(zoo_cfg)
    }

    pub(super) fn serve(&self, remembered: &super::Remembered) -> Result<Code, Failed> {
        if !self.is_protected() {
            return Err(Failed::usage(UNPROTECTED));
        }
        logging::start(self.args.log, self.name().to_owned());
        for line in &self.zoo_cfg.warnings {
            log::warn!("{line}");
        }
        let _lock = directory::lock(&self.data)?;
        if self.outgrows_standalone() && self.args.restore.is_none() {
            self.export_standalone()?;
        }
        if let Some(backup) = &self.args.restore {
            let code = self.restore(backup)?;
            return remembered.save(&self.data).map(|()| code);
        }
        directory::save(&self.data, &self.layout, true)?;
        let directories = crate::node::founding::Directories {
            parent: &self.data,
            nodes: &self.layout.own_nodes,
        };
        let mut own = self.node_args();
        // ZooKeeper's data needs no consent. `--new-state` is then given for a state that the import has just written.
        directories.are_new(own.new_state)?;
        own.new_state &= !self.zoo_cfg.directories.data.join("version-2").exists();
        node_after(&own, |plan, node| {
            self.handover()?.take_over(plan, node)?;
            remembered.save(&self.data)
        })
    }

    /// What root creates in ZooKeeper's directories must go to their owner.
    fn restore(&self, backup: &Path) -> Result<Code, Failed> {
        let directories = &self.zoo_cfg.directories;
        if self.args.data.is_none() {
            give_to_owner(&directories.log, &self.data)?;
        }
        let code = restore_nodes(self.args, &self.data, &self.layout, true, backup)?;
        self.handover()?.keep_state()?;
        give_to_owner(&directories.data, &directories.note()).map(|()| code)
    }

    /// Prints what a start would do, or fails as it would.
    pub(crate) fn check(&self, skips_node_certificate: bool) -> Result<(), Failed> {
        self.args.check()?;
        warn(&self.zoo_cfg.warnings);
        print(format!("{}\n", self.zoo_cfg))?;
        check_writable(&self.zoo_cfg.directories.data)?;
        check_writable(&self.data)?;
        let own = self.node_args();
        let file = self.layout.cluster_file.clone();
        let mut plan = cluster::plan_unsaved(&own.cluster, file, &own.set)?;
        let node = plan.choose(Some(self.name()))?;
        plan.read_secrets(node)?;
        if self.outgrows_standalone() {
            print("the data of the standalone server will become that of the ensemble\n")?;
        } else {
            directory::check(&self.data, &self.layout, true)?;
            let report = self.handover()?.rehearse(&plan, node)?;
            warn(&report.warnings);
            print(report.text)?;
        }
        let is_running = is_in_use(&self.data);
        if !is_running {
            self.check_state(&plan)?;
        }
        let mut setup = plan.checked_setup(node, own.metrics.as_deref())?;
        // ZooKeeper will free its own ports, but these are not among them.
        let node_port = self.zoo_cfg.id().is_none().then_some(setup.listen);
        let metrics = self.args.metrics.as_ref().and(setup.metrics);
        for (address, option) in [(node_port, "--node-port"), (metrics, "--metrics")] {
            if let Some(address) =
                address.filter(|it| !is_running && TcpListener::bind(it).is_err())
            {
                return Err(Failed::io(format!(
                    "{address} is in use; choose another port with `{option}`"
                )));
            }
        }
        setup.tls.take_if(|_| skips_node_certificate);
        warn(&pasc_node::check_tls(&setup).map_err(Failed::usage)?);
        if !self.is_protected() {
            say(
                "warning: the start also needs `--insecure` or `--tls DIRECTORY`; add that here too, to check the certificates",
            );
        } else if !own.insecure {
            check_is_protected(&setup, true)?;
        }
        Ok(())
    }

    fn check_state(&self, plan: &Plan) -> Result<(), Failed> {
        let state = self.data.join(self.name());
        let is_new = !state.join(MARK).exists() || self.handover()?.is_exported();
        if is_new && self.zoo_cfg.votes_alone() && !self.args.bootstrap {
            return Err(Failed::usage(
                "the only participant among observers needs `--bootstrap` at its first start",
            ));
        }
        // With peers, a member heals by itself.
        if !is_new && plan.members.nodes.len() == 1 {
            pasc_backup::load(plan, &state)?;
        }
        Ok(())
    }

    fn name(&self) -> &str {
        &self.layout.own_nodes[0]
    }

    fn is_protected(&self) -> bool {
        self.args.insecure
            || self.layout.cluster_file.contains_key("tls")
            || self.zoo_cfg.has_private_node_port()
    }

    fn handover(&self) -> Result<Handover<'_>, Failed> {
        Handover::new(&self.zoo_cfg.directories, self.data.join(self.name()))
    }

    fn node_args(&self) -> NodeArgs {
        let mut own = node_args(self.args, &self.data, self.name());
        own.metrics = own.metrics.or_else(|| self.zoo_cfg.metrics());
        // The operator has chosen the addresses for clients in `zoo.cfg`.
        own.insecure |= self.zoo_cfg.has_private_node_port();
        if self.args.bootstrap {
            own.set
                .push("process.server.params.majority_suffices=true".to_owned());
        }
        own
    }

    fn outgrows_standalone(&self) -> bool {
        self.zoo_cfg.id().is_some() && standalone_state(&self.data).join(MARK).exists()
    }

    /// A member's state differs from a standalone server's, so the tree goes through ZooKeeper's files, as in a migration.
    fn export_standalone(&self) -> Result<(), Failed> {
        log::info!("this standalone server becomes a member of an ensemble");
        let state = standalone_state(&self.data);
        let handover = Handover::new(&self.zoo_cfg.directories, state.clone())?;
        if !handover.is_exported() {
            let mut settings = self.args.set.clone();
            settings.retain(|it| it.starts_with("process.server."));
            let plan = cluster::plan(&self.data.join(FILE), &settings)?;
            let processes = pasc_backup::load(&plan, &state)?;
            let report = handover.hand_back(&mut Source::stopped(&plan, 0, processes)?)?;
            report.text.lines().for_each(|line| log::info!("{line}"));
        }
        handover.set_state_aside()
    }
}

fn standalone_state(data: &Path) -> PathBuf {
    data.join(Builtin::Zookeeper.name())
}

pub(crate) fn warn(warnings: &[String]) {
    for line in warnings {
        say(format!("warning: {line}"));
    }
}
