//! Backups of running nodes, and restoring them.
