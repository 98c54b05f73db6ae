//! Reading costs what it shows, and what was verified once is not fetched again.

use e2l_tests::Scenario;
use e2l_tests::{LyingPeer, Members, event, log_of, made_up_id};
use e2l_transport::wire::GetLogPageRequest;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

#[test]
fn the_next_command_reads_only_what_is_new() {
    let mut scenario = Scenario::start();
    scenario.record(&vec![event("busy", "exec_start"); 5000]);
    scenario.record(&[event("quiet", "start")]);
    scenario.network.stop_peer("user");
    let sent = Arc::new(AtomicUsize::new(0));
    let counter = Arc::clone(&sent);
    let count = Arc::new(move |answer: &mut Vec<u8>| {
        counter.fetch_add(answer.len(), Ordering::Relaxed);
    });
    let _peer = LyingPeer::start(
        &Members::of(&scenario.network).unwrap(),
        "user",
        "provider",
        count,
    )
    .unwrap();
    let bytes_of = |scenario: &Scenario, arguments: &[&str], events: usize| {
        assert_eq!(
            scenario.network.json("user", arguments).as_array().unwrap().len(),
            events,
            "{arguments:?}"
        );
        sent.swap(0, Ordering::Relaxed)
    };
    let all_blocks = bytes_of(&scenario, &["events"], 5001);
    assert!(bytes_of(&scenario, &["events", "--container", "quiet"], 1) < all_blocks / 2);
    let whole = bytes_of(&scenario, &["history", "busy"], 5000);
    let quiet = made_up_id("quiet");
    bytes_of(&scenario, &["history", &quiet[..3]], 1);
    scenario.record(&[event("busy", "die"), event("new", "start")]);
    let later: [(&[&str], usize); 3] = [
        (&["history", "busy"], 5001),
        (&["events", "--container", "busy", "-n", "7"], 7),
        (&["history", &made_up_id("new")[..4]], 1),
    ];
    for (arguments, events) in later {
        let bytes = bytes_of(&scenario, arguments, events);
        assert!(
            bytes < whole / 10,
            "{arguments:?}: {bytes} bytes, at first {whole}"
        );
    }
}

#[test]
fn many_logs_in_one_request_cost_no_more_than_one_page() {
    let mut scenario = Scenario::start();
    scenario.record(&vec![event("busy", "exec_start"); 500]);
    let members = Members::of(&scenario.network).unwrap();
    for (limit, pages) in [(1, 64), (300, 3), (u32::MAX, 1)] {
        let request = GetLogPageRequest {
            chaincode: "eventdb".to_owned(),
            log: log_of("busy").into(),
            more_logs: vec![log_of("busy").into(); 100],
            from: 0,
            limit,
        };
        let reply = scenario.runtime.block_on(async {
            members
                .reader("provider")
                .unwrap()
                .log_page(request)
                .await
                .unwrap()
        });
        assert_eq!(reply.more_proofs, vec![reply.proof; pages - 1]);
    }
}
