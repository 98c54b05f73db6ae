//! Vectors of resumes. Unless a vector says otherwise, the developer and the user resume from block 1.

use super::{Vectors, name};
use crate::support::{Identity, Ledger, proven_by_resume};
use e2l_ledger::governance::Resume;
use e2l_ledger::proof::{Anchor, ConfigChange, WINDOW};
use e2l_ledger::*;

const SIGNERS: [&str; 2] = ["developer", "user"];
const CHANGE: &str = "config_change";
const HEADER: &str = "final_header";

impl Vectors {
    pub(super) fn resumes(&mut self) {
        self.resumed_chain();
        self.unfinal_bases();
        self.forged_approvals();
        self.forbidden_resumes();
        self.outdated_resumes();
    }

    fn base(&self) -> Ledger {
        let mut ledger = self.empty_ledger();
        ledger.add(&[&["web"]]);
        ledger
    }

    fn admins(&self) -> [Identity; 2] {
        SIGNERS.map(|actor| self.ledger.members.one(actor, Role::Admin, "admin"))
    }

    fn new_peers(&self) -> [Identity; 2] {
        SIGNERS.map(|actor| self.ledger.members.peer(actor).in_epoch(1))
    }

    fn resume_vector(
        &mut self,
        known: &[&ConfigChange],
        kind: &str,
        what: &str,
        proof: &impl Canonical,
        expected: &str,
    ) {
        self.after(known, kind, &format!("resume: {what}"), proof, expected);
    }

    /// A change that is refused. Many rules share one failure, so the message must name the rule.
    fn refused(&mut self, known: &[&ConfigChange], what: &str, change: &ConfigChange, says: &str) {
        let anchor = Anchor::checked(&self.ledger.members.genesis.genesis);
        known.iter().for_each(|change| anchor.learn(change).unwrap());
        let error = anchor.learn(change).expect_err(what);
        assert!(error.to_string().contains(says), "{what}: {error}");
        self.resume_vector(known, CHANGE, what, change, name(&error));
    }

    fn resumed_chain(&mut self) {
        let ([developer, _, user], new) = (self.peers(), self.new_peers());
        let (old, new, mut ledger) = ([&developer, &user], new.each_ref(), self.base());
        let resume = Resume {
            dropped: ["provider".to_owned()].into(),
            revoked: [Digest([7; 32])].into(),
            ..ledger.resume(&SIGNERS)
        };
        let made = ledger.add_resume(&resume);
        self.resume_vector(&[], CHANGE, "it drops an actor and revokes a key", &made, "none");
        let by_old_keys = ConfigChange {
            finality: ledger.finality(2, &old),
            ..made.clone()
        };
        self.refused(
            &[],
            "certified by the old keys",
            &by_old_keys,
            "has not signed it",
        );
        let mut one = made.clone();
        one.finality.signatures.pop_first();
        self.refused(&[], "one endorsement only", &one, "1 of 2 actors");

        let mut abandoned = self.base();
        abandoned.add(&[&["db"]]);
        let change = abandoned.change(&old, |next| next.limits.block_max_transactions = 400);
        self.resume_vector(&[&change], CHANGE, "after an abandoned change", &made, "none");
        ledger.add(&[&["web"]]);
        ledger.add(&[&["web"]]);
        let above = ledger.finality(4, &new);
        self.resume_vector(
            &[&change, &made],
            HEADER,
            "a block above an abandoned change",
            &above,
            "none",
        );
        for (what, proof, expected) in [
            ("its block", made.finality.clone(), "none"),
            ("its block, by the old keys", by_old_keys.finality, "Endorsement"),
            (
                "its base, endorsed above it",
                ledger.finality_by(1, 3, &new),
                "Chain",
            ),
            (
                "an abandoned block of its height",
                abandoned.finality_by(2, 2, &old),
                "Configuration",
            ),
            (
                "an abandoned block above it",
                change.finality.clone(),
                "Configuration",
            ),
        ] {
            self.resume_vector(&[&made], HEADER, what, &proof, expected);
        }
    }

    /// The base ends a full window and changes the configuration. It has no quorum certificate.
    fn unfinal_bases(&mut self) {
        let mut ledger = self.empty_ledger();
        (1..WINDOW).for_each(|_| ledger.add(&[]));
        let base = ledger.change(&[], |next| next.limits.block_max_transactions = 400);
        let made = ledger.add_resume(&ledger.resume(&SIGNERS));
        let base = proven_by_resume(base, &made);
        self.resume_vector(&[], CHANGE, "the change of its base", &base, "none");
        let longest = ledger.finality(1, &self.new_peers().each_ref());
        self.resume_vector(
            &[&base, &made],
            HEADER,
            "a full window below it",
            &longest,
            "none",
        );
        let mut unfinished = base.clone();
        unfinished.finality.signatures.clear();
        self.refused(
            &[],
            "the change of its base, not certified",
            &unfinished,
            "0 of 3 actors",
        );
        let mut other = base;
        other.finality.header.state_root = Digest::ZERO;
        self.refused(
            &[],
            "the change of another block than its base",
            &other,
            "on top of its base",
        );

        let mut ledger = self.empty_ledger();
        let alone = ledger.change(&[], |next| next.actors.retain(|actor| actor.name == "user"));
        let alone = proven_by_resume(alone, &ledger.add_resume(&ledger.resume(&["user"])));
        self.refused(
            &[],
            "a base that leaves one voter, who signs alone",
            &alone,
            "1 of 3 voting actors",
        );
    }

    fn forged_approvals(&mut self) {
        let [developer, user] = self.admins();
        let (mut ledger, admins) = (self.base(), self.admins());
        let (resume, before) = (ledger.resume(&SIGNERS), ledger.in_force().clone());
        let (next, made) = (resume.apply(&before).unwrap(), ledger.add_resume(&resume));
        let client = self.ledger.members.one("user", Role::Client, "client");
        let by_client = self
            .base()
            .add_resume_by(&resume, &[developer, client], next.clone());
        self.refused(&[], "approved by a client", &by_client, "only admins");

        // Each proposal is sound but for the user's approval, and the new keys certify it.
        let another = Resume {
            time_nano: resume.time_nano + 1,
            ..resume.clone()
        };
        let mut altered = resume.sign(&before, &user);
        altered.signature.bytes[9] ^= 1;
        for (what, request, says) in [
            (
                "an approval of another resume",
                another.sign(&before, &user),
                "the same resume",
            ),
            (
                "an approval of another epoch",
                resume.sign(&next, &user),
                "signed for epoch 1",
            ),
            ("an approval's signature is altered", altered, "does not match"),
        ] {
            let sound = made.resume.clone().unwrap();
            let envelopes = [sound.envelopes[0].clone(), Envelope::Request(request).into()];
            let proposal = SignedProposal {
                signature: sound.signature,
                ..SignedProposal::sign(sound.header, sound.certificates, envelopes, &user)
            };
            ledger.blocks[1].header.proposal = proposal.header.digest();
            let forged = ConfigChange {
                finality: ledger.finality(2, &self.new_peers().each_ref()),
                resume: Some(proposal),
                ..made.clone()
            };
            self.refused(&[], what, &forged, says);
        }

        let stolen = [user.certificate().key_digest()].into();
        let (mut ledger, [developer, _, user]) = (self.empty_ledger(), self.peers());
        let revocation = ledger.change(&[&developer, &user], |next| next.revoke(&stolen));
        let by_thief = ledger.add_resume(&ledger.resume(&SIGNERS));
        self.refused(
            &[&revocation],
            "approved with a revoked key",
            &by_thief,
            "is revoked",
        );
        let mut ledger = self.empty_ledger();
        let earlier = ledger.add_resume(&ledger.resume(&SIGNERS));
        let what = "approved with a key that was revoked above its base";
        self.refused(&[&revocation], what, &earlier, "1 of 3 voting actors");
        let revoking = Resume {
            revoked: stolen,
            ..resume
        };
        let by_own = self
            .base()
            .add_resume_by(&revoking, &admins, revoking.apply(&before).unwrap());
        self.refused(
            &[],
            "approved with a key that it revokes",
            &by_own,
            "revokes its key",
        );
    }

    fn forbidden_resumes(&mut self) {
        let (admins, ledger) = (self.admins(), self.base());
        let sound = ledger.resume(&SIGNERS);
        let next = sound.apply(ledger.in_force()).unwrap();
        let mut more = next.clone();
        more.limits.block_max_transactions = 400;
        let forged = self.base().add_resume_by(&sound, &admins, more);
        self.refused(
            &[],
            "its block changes a limit too",
            &forged,
            "on top of its base",
        );

        // Each block brings the configuration that its resume would determine.
        let old_key = self.peers()[2].signing_key().public_key();
        type Edit<'a> = &'a dyn Fn(&mut Resume, &mut InForce);
        let edits: [(&str, Edit<'_>, &str); 3] = [
            (
                "one signer only",
                &|resume, next| {
                    resume.signers.remove("user");
                    next.actors[2] = ledger.in_force().actors[2].clone();
                    next.next_raft_id -= 1;
                },
                "1 of 3 voting actors",
            ),
            (
                "the epoch stays",
                &|resume, next| (resume.epoch, next.epoch) = (0, 0),
                "cannot follow",
            ),
            (
                "a signer keeps its key",
                &|resume, next| {
                    resume.signers.get_mut("user").unwrap().peer.signing_key = old_key;
                    next.actors[2].peer.as_mut().unwrap().signing_key = old_key;
                },
                "needs a new signing key",
            ),
        ];
        for (what, edit, says) in edits {
            let (mut resume, mut next) = (sound.clone(), next.clone());
            edit(&mut resume, &mut next);
            let forged = self
                .base()
                .add_resume_by(&resume, &admins[..resume.signers.len()], next);
            self.refused(&[], what, &forged, says);
        }

        let (mut ledger, mut next) = (self.empty_ledger(), next);
        let all = ledger.change(&self.peers().each_ref(), |next| next.finality = Policy::All);
        next.finality = Policy::All;
        let stuck = ledger.add_resume_by(&ledger.resume(&SIGNERS), &admins, next);
        self.refused(
            &[&all],
            "its signers are no quorum afterwards",
            &stuck,
            "could make no block final",
        );
    }

    /// Resumes that hold for a verifier with only the genesis.
    fn outdated_resumes(&mut self) {
        let by = |signers: &[&str], epoch, dropped: &[&str]| {
            let mut ledger = self.base();
            let mut resume = ledger.resume(signers);
            resume.epoch = epoch;
            resume
                .dropped
                .extend(dropped.iter().map(|actor| actor.to_string()));
            for (actor, signer) in &mut resume.signers {
                signer.peer.signing_key = ledger
                    .members
                    .peer(actor)
                    .in_epoch(epoch)
                    .signing_key()
                    .public_key();
            }
            ledger.add_resume(&resume)
        };
        let rivals = ["developer", "provider"];
        let (first, rival, second) = (by(&SIGNERS, 1, &[]), by(&rivals, 1, &[]), by(&rivals, 2, &[]));
        let dropping = by(&SIGNERS, 1, &["provider"]);
        self.resume_vector(
            &[&first],
            CHANGE,
            "a higher epoch than the known one",
            &second,
            "none",
        );
        self.refused(
            &[&first],
            "the same epoch as the known one",
            &rival,
            "contradicts the known changes",
        );
        self.refused(
            &[&second],
            "a lower epoch than the known one",
            &first,
            "contradicts the known changes",
        );
        self.refused(
            &[&dropping],
            "a higher epoch by a former actor",
            &second,
            "1 of 2 voting actors",
        );
    }
}
