//! What preparations and migrations may cost in all, and how the actors stop a preparation.

use super::*;
use crate::common::deep_with_deadline;
use crate::common::stage::reject;

#[test]
fn all_steps_together_write_no_more_than_a_migration() {
    deep(|| {
        // A step writes one key.
        let members = Members::new(Limits {
            migration_writes: 3,
            ..Limits::default()
        });
        let mut stage = Stage::new(&members);
        let id = begun(&mut stage, &["prepare=1000"]);
        for _ in 0..3 {
            empty(&mut stage);
        }
        let (code, why) = code(&stage, &id);
        assert_eq!((code, own(&stage)), (ValidationCode::WriteLimit, 3));
        assert!(why.contains("`migration_writes`"), "{why}");
        empty(&mut stage);
        assert!(own(&stage) == 0 && !is_preparing(&stage));
        // The next preparation counts from zero.
        begun(&mut stage, &["prepare=1"]);
        assert_eq!(version(&stage), "2.0.0");
        assert_replays(&stage);
    });
}

#[test]
fn a_rejection_stops_a_preparation_also_after_its_last_height_or_while_it_waits() {
    deep(|| {
        let members = Members::new(Limits::default());
        let mut stage = Stage::new(&members);
        let running = begun(&mut stage, &["prepare=1000"]);
        let waiting = propose(&mut stage, [version_2("second")]);
        stage.approved(waiting);
        while stage.height() <= stage.record(&running).proposal.expires_at {
            empty(&mut stage);
        }
        for id in [waiting, running] {
            assert_eq!(
                stage.call(&members.others[0], reject(id)).0,
                ValidationCode::Valid
            );
            let height = stage.height();
            assert_eq!(status(&stage, &id), ProposalStatus::Rejected { height });
        }
        assert_eq!(
            stage.call(&members.others[0], approve(running)).0,
            ValidationCode::ProposalClosed
        );
        empty(&mut stage);
        empty(&mut stage);
        assert!(own(&stage) == 0 && !is_preparing(&stage));
        assert_eq!(**stage.peers[0].config(), members.genesis.config);
    });
}

#[test]
fn one_actor_cannot_stop_a_preparation_that_a_majority_may_decide() {
    deep(|| {
        let mut members = Members::new(Limits::default());
        members.genesis.config.lifecycle = e2l_ledger::Policy::Majority;
        let mut stage = Stage::new(&members);
        tell(&mut stage, &["prepare=3"]);
        let id = propose(&mut stage, [version_2(NAME)]);
        stage.call(&members.others[0], approve(id));
        assert_eq!(
            stage.call(&members.others[1], reject(id)).0,
            ValidationCode::Valid
        );
        empty(&mut stage);
        assert_eq!(version(&stage), "2.0.0");
    });
}

#[test]
fn the_migrations_of_one_block_share_their_limits() {
    deep(|| {
        let members = Members::new(Limits {
            migration_writes: 2,
            ..Limits::default()
        });
        let mut stage = Stage::new(&members);
        // Each migration writes one key.
        let bytes = migrates();
        let ids = [&["first"][..], &["second", "third"]].map(|names| {
            let proposal = stage.proposal(names.iter().map(|name| deploy(name, "1", &bytes)), 50);
            stage.propose(&proposal, vec![bytes.clone()]);
            stage.call(&members.others[0], approve(proposal.id()));
            proposal.id()
        });
        let approvals = ids.map(|id| stage.signed(&members.others[1], approve(id)));
        stage.block(approvals.into());
        assert!(matches!(status(&stage, &ids[0]), ProposalStatus::Active { .. }));
        let (code, why) = code(&stage, &ids[1]);
        assert_eq!(code, ValidationCode::WriteLimit);
        assert!(why.contains("`third`"), "{why}");
    });
}

#[test]
fn a_long_migration_slows_down_neither_its_appends_nor_later_reads() {
    deep_with_deadline(|| {
        let members = Members::new(Limits::default());
        let mut stage = Stage::new(&members);
        tell(&mut stage, &["migrate=append"]);
        replaced_by_one_that_migrates(&mut stage);
        let (view, log) = (stage.peers[0].store.view(), StateKey::log(NAME, b"log"));
        for position in (0..900_000).step_by(17) {
            assert_eq!(view.log_read(&log, position, 1).unwrap()[0].position, position);
        }
        view.check_log(&log).unwrap();
    });
}
