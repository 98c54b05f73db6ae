//! As many openings and readings as the edited files get, of files that nobody edits: no alarm, no incident.

use crate::fixture::PeerFiles;
use std::time::Duration;

/// How long a walk over everything may take.
const TIMEOUT: Duration = Duration::from_secs(60);

/// Opens the files so often, and reads everything: as long with all that is read in place, and as is done at a start.
pub fn run(fixture: &PeerFiles, in_place: u64, at_start: u64) {
    fixture.renew();
    let mut known = None;
    for _ in 0..in_place {
        let mut victim = fixture.open();
        victim.connect();
        let read = fixture.truth.compare(&victim, fixture.height);
        let unchecked = |why: &String| !why.contains("has not checked yet");
        assert!(!read.refused.iter().any(unchecked), "{:?}", read.refused);
        assert!(victim.scrub_until_clean(TIMEOUT), "a false alarm");
        let read = fixture.truth.compare(&victim, fixture.height);
        assert!(read.refused.is_empty(), "{:?}", read.refused);
        let incidents = victim.incidents();
        assert_eq!(
            *known.get_or_insert(incidents.clone()),
            incidents,
            "a false incident"
        );
        assert_eq!(victim.status().alarms, [], "a false alarm");
        victim.close();
    }
    for _ in 0..at_start {
        fixture.renew();
        let victim = fixture.open();
        assert_eq!(victim.peer.restoring(), None, "a false alarm");
        assert_eq!(victim.status().alarms, [], "a false alarm");
        victim.close();
    }
}
