//! The system calls that a process under test may make. The sandbox refuses all others, and limits the arguments of some.

/// A system call, and how many arguments it reads.
pub struct Call {
    pub number: i64,
    constant: &'static str,
    pub arguments: usize,
}

macro_rules! calls {
    ($($arguments:literal: $($constant:ident)+;)+) => {
        &[$($(Call { number: libc::$constant, constant: stringify!($constant), arguments: $arguments },)+)+]
    };
}

/// By their numbers of arguments.
pub(super) const CALLS: &[Call] = calls! {
    0: SYS_getegid SYS_geteuid SYS_getgid SYS_getpid SYS_getppid SYS_gettid SYS_getuid SYS_restart_syscall
        SYS_rt_sigreturn SYS_sched_yield;
    1: SYS_alarm SYS_brk SYS_close SYS_dup SYS_epoll_create1 SYS_exit SYS_exit_group SYS_fdatasync SYS_fsync SYS_rmdir
        SYS_set_tid_address SYS_sysinfo SYS_umask SYS_uname SYS_unlink;
    2: SYS_access SYS_arch_prctl SYS_chmod SYS_clock_gettime SYS_dup2 SYS_eventfd2 SYS_fchmod SYS_flock SYS_fstat
        SYS_fstatfs SYS_ftruncate SYS_getcwd SYS_getrusage SYS_kill SYS_link SYS_listen SYS_memfd_create SYS_mkdir
        SYS_munmap SYS_nanosleep SYS_pipe2 SYS_prctl SYS_rename SYS_set_robust_list SYS_shutdown SYS_sigaltstack
        SYS_stat SYS_statfs SYS_truncate;
    3: SYS_bind SYS_connect SYS_dup3 SYS_execve SYS_fcntl SYS_getcpu SYS_getdents64 SYS_getpeername SYS_getrandom
        SYS_getsockname SYS_ioctl SYS_lseek SYS_madvise SYS_mprotect SYS_poll SYS_read SYS_readlink SYS_readv
        SYS_recvmsg SYS_sched_getaffinity SYS_sched_setaffinity SYS_sendmsg SYS_socket SYS_tgkill SYS_unlinkat
        SYS_write SYS_writev;
    4: SYS_accept4 SYS_clock_nanosleep SYS_epoll_ctl SYS_epoll_wait SYS_fadvise64 SYS_fallocate SYS_futex SYS_mremap
        SYS_newfstatat SYS_openat SYS_pread64 SYS_preadv SYS_prlimit64 SYS_pwrite64 SYS_pwritev SYS_recvfrom SYS_rseq
        SYS_rt_sigaction SYS_rt_sigprocmask SYS_sendfile SYS_sendmmsg SYS_sendto SYS_socketpair SYS_tee;
    5: SYS_clone SYS_getsockopt SYS_linkat SYS_recvmmsg SYS_renameat2 SYS_setsockopt SYS_statx;
    6: SYS_copy_file_range SYS_mmap SYS_preadv2 SYS_pwritev2;
};

impl Call {
    pub fn numbered(number: i64) -> Option<&'static Call> {
        CALLS.iter().find(|call| call.number == number)
    }

    pub fn named(name: &str) -> Option<&'static Call> {
        CALLS.iter().find(|call| call.name() == name)
    }

    pub fn name(&self) -> &'static str {
        self.constant.trim_start_matches("SYS_")
    }
}
