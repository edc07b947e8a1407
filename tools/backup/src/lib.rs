//! Takes, checks and restores backups of pasc clusters.
