//! Takes the checksum of the bundled time zones, so that a run notices a bit that has flipped in them at any time since.

#[path = "src/spelling/zone_data.rs"]
mod zone_data;

fn main() {
    println!("cargo::rerun-if-changed=src/spelling/zone_data.rs");
    println!(
        "cargo::rustc-env=PASC_ZONES_CHECKSUM={}",
        zone_data::checksum()
    );
}
