//! Recognises the changes that tracers and debuggers make to machine code.
//!
//! They write breakpoints into a private copy of a page, so the file still has the original. A bit that flips in the
//! system's cache shows in the file too, and so never passes for a probe.

/// Whether `page` is `original` with any number of probes.
pub(super) fn differs_only_by_probes(page: &[u8], original: &[u8]) -> bool {
    if page == original {
        return true;
    }
    let mut at = 0;
    while at < page.len() {
        match probe_length(&page[at..], &original[at..]) {
            Some(length) => at += length,
            None if page[at] == original[at] => at += 1,
            None => return false,
        }
    }
    true
}

#[cfg(not(target_arch = "aarch64"))]
fn probe_length(code: &[u8], original: &[u8]) -> Option<usize> {
    const BREAKPOINT: u8 = 0xcc;
    /// Linux turns a probe on one of these into a call, which may move the stack pointer first.
    const LONG_NOPS: [&[u8]; 3] = [
        b"\x0f\x1f\x44\0\0",
        b"\x66\x2e\x0f\x1f\x84\0\0\0\0\0",
        b"\x66\x66\x0f\x1f\x84\0\0\0\0\0",
    ];
    match (
        code[0],
        LONG_NOPS.iter().find(|nop| original.starts_with(nop)),
    ) {
        (BREAKPOINT | 0xe8 | 0x48, Some(nop)) => Some(nop.len()),
        (BREAKPOINT, None) => Some(1),
        _ => None,
    }
}

/// `brk` with any number. Pages are a multiple of an instruction long, so the rest shows whether `code` is aligned.
#[cfg(target_arch = "aarch64")]
fn probe_length(code: &[u8], _: &[u8]) -> Option<usize> {
    let word = u32::from_le_bytes(*code.first_chunk()?);
    (code.len().is_multiple_of(4) && word & 0xffe0_001f == 0xd420_0000).then_some(4)
}

#[cfg(all(test, target_arch = "x86_64"))]
mod tests {
    use super::differs_only_by_probes;

    #[test]
    fn probes_hide_no_flipped_bit() {
        let original = b"\x55\x0f\x1f\x44\0\0\x5d\xc3";
        for (page, is_intact) in [
            (b"\xcc\x0f\x1f\x44\0\0\xcc\xc3", true),
            (b"\x55\xe8\x01\x02\x03\x04\x5d\xc3", true),
            (b"\xcc\x0f\x1f\x44\0\0\x5c\xc3", false),
            (b"\x55\x0f\x1f\x45\0\0\x5d\xc3", false),
            (b"\xe8\x0f\x1f\x44\0\0\x5d\xc3", false),
        ] {
            assert_eq!(differs_only_by_probes(page, original), is_intact);
        }
    }
}
