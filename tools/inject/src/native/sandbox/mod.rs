//! Confines the processes under test, because a flipped register can turn any system call into another.
//!
//! Each worker thread has its own network, and sees all files as read-only, except for a small file system in memory.
//! Its processes inherit that. They also have no privileges and limited memory, and cannot start or signal others.

#![allow(unsafe_code, reason = "these system calls have no safe interface")]

mod calls;

pub use calls::Call;

use crate::native::error::NativeError;
use calls::CALLS;
use nix::errno::Errno;
use nix::sched::{CloneFlags, unshare};
use nix::sys::personality::{self, Persona};
use nix::sys::resource::{Resource, setrlimit};
use seccompiler::{
    BackendError, BpfProgram, SeccompAction, SeccompCmpArgLen, SeccompCmpOp, SeccompCondition,
    SeccompFilter, SeccompRule,
};
use std::ffi::{CStr, c_ulong};
use std::os::fd::AsRawFd;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::Command;
use std::sync::atomic::{AtomicBool, Ordering};
use std::{fs, io};

/// Where each worker mounts its own file system.
const DIRECTORY: &CStr = c"/dev/shm";
const DIRECTORY_OPTIONS: &CStr = c"size=256m,nr_inodes=4k";
const MAX_ADDRESS_SPACE: u64 = 4 << 30;
const MAX_DATA: u64 = 512 << 20;
/// Stands for a process's id in the filter, which is built before the id is known.
const OWN_ID: u32 = 0x7fed_cba9;
/// The commands of `fcntl` that direct signals at another process.
const SET_OWNER: [u64; 2] = [8, 15];

/// The only directory in which a worker and its processes can write.
pub fn directory() -> &'static Path {
    Path::new(DIRECTORY.to_str().unwrap_or_default())
}

/// Lets an ordinary user create namespaces. The process must have only one thread.
pub(crate) fn become_owner() -> io::Result<()> {
    // SAFETY: these calls take no arguments and cannot fail.
    let (user, group) = unsafe { (libc::geteuid(), libc::getegid()) };
    static IS_OWNER: AtomicBool = AtomicBool::new(false);
    if user == 0 || IS_OWNER.load(Ordering::Relaxed) {
        return Ok(());
    }
    unshare(CloneFlags::CLONE_NEWUSER)?;
    fs::write("/proc/self/setgroups", "deny")?;
    fs::write("/proc/self/uid_map", format!("{user} {user} 1"))?;
    fs::write("/proc/self/gid_map", format!("{group} {group} 1"))?;
    IS_OWNER.store(true, Ordering::Relaxed);
    Ok(())
}

/// Moves the calling thread into its own network and view of the files, for good.
pub(crate) fn enter_read_only() -> io::Result<()> {
    unshare(CloneFlags::CLONE_NEWNS | CloneFlags::CLONE_NEWNET)?;
    let attributes = libc::mount_attr {
        attr_set: libc::MOUNT_ATTR_RDONLY | libc::MOUNT_ATTR_NODEV,
        attr_clr: 0,
        propagation: libc::MS_PRIVATE,
        userns_fd: 0,
    };
    // SAFETY: the path ends with a zero, and the size is that of the attributes.
    Errno::result(unsafe {
        libc::syscall(
            libc::SYS_mount_setattr,
            libc::AT_FDCWD,
            c"/".as_ptr(),
            libc::AT_RECURSIVE,
            &raw const attributes,
            size_of_val(&attributes),
        )
    })?;
    Ok(())
}

/// Like `enter_read_only`, with a writable [`directory`] and a loopback interface.
pub fn enter() -> io::Result<()> {
    enter_read_only()?;
    let (kind, options) = (c"tmpfs".as_ptr(), DIRECTORY_OPTIONS.as_ptr().cast());
    // SAFETY: all four strings end with a zero.
    Errno::result(unsafe { libc::mount(kind, DIRECTORY.as_ptr(), kind, 0, options) })?;
    start_loopback()
}

/// Explains why a thread could not enter its sandbox.
pub fn unconfined(error: io::Error) -> NativeError {
    let advice = "this needs Linux 5.12 and either root or user namespaces; in a container, add `--privileged`";
    NativeError::system("confine the processes under test")(format!("{error}; {advice}"))
}

fn start_loopback() -> io::Result<()> {
    let socket = std::net::UdpSocket::bind("0.0.0.0:0")?;
    let mut ifr_name = [0; libc::IFNAMSIZ];
    ifr_name[..2].copy_from_slice(&b"lo".map(u8::cast_signed));
    let ifru_flags = libc::IFF_UP as i16;
    let request = libc::ifreq {
        ifr_name,
        ifr_ifru: libc::__c_anonymous_ifr_ifru { ifru_flags },
    };
    // SAFETY: the socket is open, and this command only reads an `ifreq`.
    let result = unsafe { libc::ioctl(socket.as_raw_fd(), libc::SIOCSIFFLAGS as _, &request) };
    Ok(Errno::result(result).map(drop)?)
}

/// Confines the process that a command starts. It ends with the calling thread, and its addresses are not randomised.
pub fn confine(command: &mut Command, filter: &BpfProgram) {
    let mut filter = filter.clone();
    let restrict = move || {
        setrlimit(Resource::RLIMIT_AS, MAX_ADDRESS_SPACE, MAX_ADDRESS_SPACE)?;
        setrlimit(Resource::RLIMIT_DATA, MAX_DATA, MAX_DATA)?;
        setrlimit(Resource::RLIMIT_CORE, 0, 0)?;
        personality::set(Persona::ADDR_NO_RANDOMIZE)?;
        let no_root = libc::SECBIT_NOROOT | libc::SECBIT_NOROOT_LOCKED;
        let on_exec = libc::CLOSE_RANGE_CLOEXEC;
        // SAFETY: these calls take only integers.
        unsafe {
            Errno::result(libc::prctl(libc::PR_SET_SECUREBITS, no_root as c_ulong))?;
            Errno::result(libc::prctl(
                libc::PR_SET_PDEATHSIG,
                libc::SIGKILL as c_ulong,
            ))?;
            Errno::result(libc::syscall(libc::SYS_close_range, 3, u32::MAX, on_exec))?;
        }
        for instruction in filter.iter_mut().filter(|it| it.k == OWN_ID) {
            instruction.k = std::process::id();
        }
        seccompiler::apply_filter(&filter).map_err(|_| io::Error::last_os_error())
    };
    command.env_clear().process_group(0);
    // SAFETY: the closure only makes system calls; it neither allocates nor locks.
    unsafe { command.pre_exec(restrict) };
}

/// Other calls fail with `ENOSYS`. That also makes the C library start threads with `clone`, whose flags a filter can see.
pub fn filter() -> Result<BpfProgram, BackendError> {
    let rules = CALLS
        .iter()
        .map(|call| Ok((call.number, rules(call.number)?)));
    let filter = SeccompFilter::new(
        rules.collect::<Result<_, _>>()?,
        SeccompAction::Errno(libc::ENOSYS as u32),
        SeccompAction::Allow,
        std::env::consts::ARCH.try_into()?,
    )?;
    filter.try_into()
}

/// The alternatives that the arguments of a call must meet; none if all arguments are harmless.
fn rules(call: i64) -> Result<Vec<SeccompRule>, BackendError> {
    let condition = |argument, operator, value| {
        SeccompCondition::new(argument, SeccompCmpArgLen::Dword, operator, value)
    };
    let one_of = |argument, values: &[u64]| {
        let rule =
            |value: &u64| SeccompRule::new(vec![condition(argument, SeccompCmpOp::Eq, *value)?]);
        values.iter().map(rule).collect()
    };
    match call {
        libc::SYS_kill | libc::SYS_tgkill => one_of(0, &[OWN_ID.into()]),
        libc::SYS_prlimit64 | libc::SYS_sched_setaffinity => one_of(0, &[0, OWN_ID.into()]),
        libc::SYS_socket => one_of(0, &[libc::AF_INET as u64, libc::AF_INET6 as u64]),
        libc::SYS_prctl => one_of(0, &[libc::PR_SET_NAME as u64, libc::PR_GET_NAME as u64]),
        libc::SYS_ioctl => one_of(
            1,
            &[libc::FIONBIO as _, libc::FIONREAD as _, libc::TIOCOUTQ as _],
        ),
        libc::SYS_fcntl => {
            let others = SET_OWNER.map(|command| condition(1, SeccompCmpOp::Ne, command));
            Ok(vec![SeccompRule::new(
                others.into_iter().collect::<Result<_, _>>()?,
            )?])
        }
        libc::SYS_clone => {
            let thread = libc::CLONE_THREAD as u64;
            let is_thread = condition(0, SeccompCmpOp::MaskedEq(thread), thread)?;
            Ok(vec![SeccompRule::new(vec![is_thread])?])
        }
        _ => Ok(Vec::new()),
    }
}
