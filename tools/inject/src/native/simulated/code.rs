//! The machine code of this process: which instructions belong to the host, and breakpoints on them.

use crate::native::error::NativeError;
use crate::native::names::function_name;
use iced_x86::{Decoder, DecoderOptions, Instruction};
use object::{
    Object, ObjectSection, ObjectSegment, ObjectSymbol, ObjectSymbolTable, RelocationTarget,
    SymbolKind,
};
use std::io;
use std::ops::Range;
use std::os::fd::AsRawFd;
use std::ptr::null_mut;
use std::sync::OnceLock;

const BREAKPOINT: u8 = 0xcc;
pub(super) const PAGE_BYTES: u64 = 4096;

/// Parts of function names. The host includes the code of the machine that runs once, around the lanes.
const HOST: [&str; 3] = ["pasc_core::", "pasc_host::", "pasc_vm::process::"];
/// A fault in these would hit the simulator.
const SIMULATOR: [&str; 4] = [
    "pasc_sim::",
    "pasc_inject",
    "pasc_vm_probed::",
    "corosensei::",
];
/// Faults skip the allocator, because it differs from a real node's and has variables that all simulated nodes share.
const ALLOCATOR: [&str; 4] = ["pasc_node::memory", "__rust", "simulated::heap", "dlmalloc"];

/// Addresses are those in the executable's file, unless they are called *live*.
pub(super) struct Code {
    /// What makes an address live.
    base: u64,
    /// The end of the executable's code, constants and static variables.
    end: u64,
    text: Range<u64>,
    /// The code without breakpoints.
    bytes: &'static [u8],
    /// Each name with its address, in that order.
    functions: Vec<(u64, String)>,
    /// The words in which the loader has stored the addresses of the libraries' functions, with the names of these.
    imports: Vec<(u64, String)>,
    /// The instructions of the host that read a value.
    pub(super) targets: Vec<u64>,
}

static CODE: OnceLock<Code> = OnceLock::new();

pub(super) fn loaded() -> Option<&'static Code> {
    CODE.get()
}

pub(super) fn load() -> Result<&'static Code, NativeError> {
    let file = map_executable().map_err(NativeError::system("read the executable"))?;
    let file = object::File::parse(file).map_err(NativeError::system("read the executable"))?;
    let stripped = || NativeError::Stripped("pasc".to_owned());
    let text = file.section_by_name(".text").ok_or_else(stripped)?;
    // SAFETY: this only reads a number that the kernel has passed to the process.
    let live_entry = unsafe { libc::getauxval(libc::AT_ENTRY) };
    let ends = file.segments().map(|it| it.address() + it.size());
    let mut code = Code {
        base: live_entry - file.entry(),
        end: ends.max().unwrap_or(0),
        text: text.address()..text.address() + text.size(),
        bytes: text.data().map_err(|_| stripped())?,
        functions: Vec::new(),
        imports: imports(&file).unwrap_or_default(),
        targets: Vec::new(),
    };
    for symbol in file.symbols().filter(|it| it.kind() == SymbolKind::Text) {
        let name = function_name(symbol.name().unwrap_or_default());
        if mentions(&name, &HOST) && !mentions(&name, &SIMULATOR) {
            let all = code.decode(symbol.address());
            let own = all.take_while(|it| it.ip() < symbol.address() + symbol.size());
            let targets = Vec::from_iter(own.filter(super::operand::may_read).map(|it| it.ip()));
            code.targets.extend(targets);
        }
        code.functions.push((symbol.address(), name));
    }
    code.functions.sort();
    code.targets.sort_unstable();
    code.targets.dedup();
    match code.targets.is_empty() {
        true => Err(stripped()),
        false => Ok(CODE.get_or_init(|| code)),
    }
}

/// The file stays mapped for good. If it were read into the heap, every fork would have to copy the page tables for it.
fn map_executable() -> io::Result<&'static [u8]> {
    let file = std::fs::File::open("/proc/self/exe")?;
    let length = file.metadata()?.len() as usize;
    let (access, flags) = (libc::PROT_READ, libc::MAP_PRIVATE);
    // SAFETY: the mapping is new and is never removed, and Linux refuses writes to the file of a running executable.
    unsafe {
        match libc::mmap(null_mut(), length, access, flags, file.as_raw_fd(), 0) {
            libc::MAP_FAILED => Err(io::Error::last_os_error()),
            start => Ok(std::slice::from_raw_parts(start.cast(), length)),
        }
    }
}

fn imports(file: &object::File<'_>) -> Option<Vec<(u64, String)>> {
    let symbols = file.dynamic_symbol_table()?;
    let named = file.dynamic_relocations()?.filter_map(|(address, it)| {
        let RelocationTarget::Symbol(index) = it.target() else {
            return None;
        };
        Some((
            address,
            symbols.symbol_by_index(index).ok()?.name().ok()?.to_owned(),
        ))
    });
    Some(named.collect())
}

fn mentions(name: &str, parts: &[&str]) -> bool {
    parts.iter().any(|it| name.contains(it))
}

impl Code {
    /// `None` in a shared library.
    pub(super) fn place_of(&self, live: u64) -> Option<u64> {
        live.checked_sub(self.base)
            .filter(|it| self.text.contains(it))
    }

    /// Whether a live address is in the executable's code, constants or static variables. All simulated nodes share those.
    pub(super) fn is_shared(&self, live: u64) -> bool {
        (self.base..self.base + self.end).contains(&live)
    }

    /// The instructions from an address on.
    pub(super) fn decode(&self, place: u64) -> impl Iterator<Item = Instruction> {
        let bytes = self
            .bytes
            .get(place.wrapping_sub(self.text.start) as usize..);
        Decoder::with_ip(64, bytes.unwrap_or_default(), place, DecoderOptions::NONE).into_iter()
    }

    /// The name of the function around an address, and the distance from its start.
    pub(super) fn function(&self, place: u64) -> (&str, u64) {
        let before = &self.functions[..self.functions.partition_point(|it| it.0 <= place)];
        before
            .last()
            .map_or(("", 0), |(start, name)| (name, place - start))
    }

    /// The targets in the functions whose names contain this text.
    pub(super) fn targets_in(&self, name: &str) -> Vec<u64> {
        let is_inside = |place: &u64| self.function(*place).0.contains(name);
        self.targets.iter().copied().filter(is_inside).collect()
    }

    pub(super) fn is_simulator(&self, place: u64) -> bool {
        mentions(self.function(place).0, &SIMULATOR)
    }

    pub(super) fn is_allocator(&self, place: u64) -> bool {
        mentions(self.function(place).0, &ALLOCATOR)
    }

    /// Call this before the first [`Code::set_breakpoint`].
    pub(super) fn make_writable(&self) -> nix::Result<()> {
        self.unprotect(self.text.clone())
    }

    /// Makes the executable call `function` instead of the library's function with this name.
    ///
    /// # Safety
    /// The new function can stand in for the old one.
    pub(super) unsafe fn redirect(&self, name: &str, function: *const ()) -> nix::Result<()> {
        for (place, _) in self.imports.iter().filter(|it| it.1 == name) {
            self.unprotect(*place..place + 8)?;
            // SAFETY: the word holds the address of the old function.
            unsafe { ((self.base + place) as *mut *const ()).write_volatile(function) };
        }
        Ok(())
    }

    fn unprotect(&self, places: Range<u64>) -> nix::Result<()> {
        let start = (self.base + places.start) / PAGE_BYTES * PAGE_BYTES;
        let length = (self.base + places.end - start) as usize;
        let access = libc::PROT_READ | libc::PROT_WRITE | libc::PROT_EXEC;
        // SAFETY: the pages only gain rights. Their mapping is private, so the file does not change.
        nix::errno::Errno::result(unsafe { libc::mprotect(start as *mut _, length, access) })
            .map(drop)
    }

    /// `place` must be one of the targets.
    pub(super) fn set_breakpoint(&self, place: u64, is_set: bool) {
        let original = self.bytes[(place - self.text.start) as usize];
        let byte = if is_set { BREAKPOINT } else { original };
        // SAFETY: an instruction begins there, and the handler of the breakpoint puts the original back before it runs.
        unsafe { ((self.base + place) as *mut u8).write_volatile(byte) };
    }
}
