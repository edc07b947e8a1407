//! The node's files are on a real disk, and each claims its descriptor.

use super::Os;
use crate::claims::Claim;
use pasc_host::files::Real;
use std::fs::File;
use std::io;

impl Real for Os {
    fn claim(&self, file: &File) -> io::Result<Box<dyn Send>> {
        Ok(Box::new(Claim::of_file(file)?))
    }
}

#[cfg(test)]
#[allow(clippy::unwrap_used, reason = "a test may fail where it stands")]
mod tests {
    use pasc_core::storage::files::Files;
    use pasc_core::storage::witness::Witness;
    use pasc_host::batch::{Batch, Entry};
    use pasc_host::disk::Disk;
    use pasc_host::log::{Log, MARK};
    use pasc_host::store::Beginning;

    #[test]
    fn an_empty_directory_does_not_block_the_name_of_a_file() {
        let directory = std::env::temp_dir().join(format!("pasc-blocked-{}", std::process::id()));
        std::fs::create_dir_all(directory.join("empty")).unwrap();
        std::fs::create_dir_all(directory.join("full/content")).unwrap();
        let files = Files::new(&crate::system::offline(), &directory);
        assert!(files.create_file("empty").is_ok());
        assert!(files.create_file("full").is_err());
        std::fs::remove_dir_all(directory).unwrap();
    }

    #[test]
    fn only_a_batch_that_was_written_gets_its_checksum() {
        let directory = std::env::temp_dir().join(format!("pasc-witness-{}", std::process::id()));
        std::fs::create_dir_all(&directory).unwrap();
        let files = Files::new(&crate::system::offline(), &directory);
        let processes = vec!["p".to_owned()];
        let beginning = Beginning::new(&Log::new(7), processes, Vec::new(), None, (1, 0)).unwrap();
        files.replace(&beginning.name(), &beginning.bytes).unwrap();
        files.replace(MARK, &beginning.mark()).unwrap();
        let mut store = beginning.open(files.clone()).unwrap();
        let mut witness = Witness::open(&files, &store).unwrap();
        for entries in [1, 1, 0, 3] {
            let mut batch = Batch::default();
            (0..entries).for_each(|_| batch.push(0, Entry::Opened(store.last())));
            let (length, checksum) = (batch.length(), batch.checksum());
            if entries == 3 {
                store.rotate(Vec::new()).unwrap();
            }
            witness.follow(&files, &store).unwrap();
            assert_ne!(witness.last_checksum(&store, length).unwrap(), checksum);
            store.commit(&mut batch).unwrap();
            assert_eq!(witness.last_checksum(&store, length).unwrap(), checksum);
        }
        std::fs::remove_dir_all(directory).unwrap();
    }
}
