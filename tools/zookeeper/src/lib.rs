//! Reads ZooKeeper's configuration, and reads and writes its data files.
