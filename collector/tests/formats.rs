//! This release reads spools of its own format and of the one before: `tests/data/spool-N` keeps one of each. After a change of
//! the format `E2L_BLESS=1` writes that of the newest; those of released formats are never written again.

use crate::support::{Collector, event};
use e2l_collector::spool::{BatchLimits, Directory, Opening, Spool};
use e2l_ledger::{Digest, Limits};
use std::path::{Path, PathBuf};

fn kept(format: u32) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("tests/data/spool-{format:02}"))
}

fn write(collector: &Collector, dir: &Path) {
    let _ = std::fs::remove_dir_all(dir);
    let opening = Opening {
        incarnation: 3,
        previous: Digest([5; 32]),
        failed: 2,
        opened_nano: 1,
    };
    let mut spool = Spool::begin(Directory::lock(dir).unwrap(), &collector.owner, &opening).unwrap();
    for id in ["signed", "refused", "taken"] {
        spool.take(&mut event(id), None, 1);
        if id == "refused" {
            let limits = BatchLimits::new(&Limits::default(), 100);
            spool.cut(&limits, &collector.signer, 10).unwrap().unwrap();
        }
    }
    spool.commit().unwrap();
}

#[test]
fn spools_of_this_format_and_the_one_before_are_read() {
    if std::env::var("E2L_BLESS").is_ok() {
        write(&Collector::new(), &kept(8));
    }
    for format in [7, 8] {
        is_read(format);
    }
}

fn is_read(format: u32) {
    let collector = Collector::new();
    std::fs::create_dir_all(collector.spool_dir()).unwrap();
    for entry in std::fs::read_dir(kept(format)).unwrap() {
        let entry = entry.unwrap();
        std::fs::copy(entry.path(), collector.spool_dir().join(entry.file_name())).unwrap();
    }
    let mut spool = collector.open().unwrap();
    let found = (
        spool.incarnation(),
        spool.in_flight(),
        spool.unfinal(),
        spool.unbatched(),
        spool.failed(),
    );
    assert_eq!(found, (3, 1, 3, 1, 2));
    let signed = spool.signed_event(1, 1).unwrap().unwrap();
    assert_eq!(signed.event.actor_id, "refused");
    let batch = spool.unfinal_batches(&collector.signer).unwrap().remove(0);
    assert_eq!((batch.sequence, batch.previous), (1, Digest([5; 32])));
    // It goes on, in the format of today.
    spool.take(&mut event("next"), None, 2);
    spool.commit().unwrap();
    drop(spool);
    let mut files = std::fs::read_dir(collector.spool_dir()).unwrap();
    assert!(files.any(|file| {
        std::fs::read(file.unwrap().path())
            .unwrap()
            .starts_with(b"E2Lspl08")
    }));
    assert_eq!(collector.open().unwrap().unbatched(), 2);
}
