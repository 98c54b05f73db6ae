//! Too few files may be open: that passes, and is no damage. The start fails and says why, and every file stays.

use crate::fixture::PeerFiles;
use crate::victim::{CLOSING, open_peer};
use nix::sys::resource::{Resource, getrlimit, setrlimit};

/// Starts with room for one more file each time, until there is enough; returns how many starts failed.
pub fn starve(fixture: &PeerFiles) -> u64 {
    fixture.renew();
    let (usual, most) = getrlimit(Resource::RLIMIT_NOFILE).unwrap();
    let open = std::fs::read_dir("/proc/self/fd").unwrap().count() as u64;
    for more in 0.. {
        setrlimit(Resource::RLIMIT_NOFILE, open + more, most).unwrap();
        let started = start(fixture);
        setrlimit(Resource::RLIMIT_NOFILE, usual, most).unwrap();
        let Err(error) = started else {
            return more;
        };
        let said = format!("{error:#}");
        assert!(
            !said.contains("e2l peer replace"),
            "a good vote is called damaged: {said}"
        );
        assert!(
            !fixture.scratch().join("damaged").exists(),
            "a healthy ledger is set aside: {said}"
        );
    }
    unreachable!("it starts when there is enough")
}

fn start(fixture: &PeerFiles) -> anyhow::Result<()> {
    let peer = open_peer(fixture.options())?;
    assert_eq!(peer.restoring(), None);
    drop(peer);
    assert!(e2l_store::wait_until_closed(CLOSING), "a database stays open");
    Ok(())
}
