//! Starting from ZooKeeper's own files, and going back.
