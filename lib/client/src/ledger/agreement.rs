//! Cross-checks query results, which have no proof: several actors' peers are queried at the same height, and
//! their answers are compared.

use super::client::LedgerClient;
use bytes::Bytes;
use e2l_ledger::Digest;
use e2l_transport::{ClientError, wire};
use futures::future::join_all;
use std::time::Duration;

/// Most attempts to get answers at one height, and the pause between attempts.
const TRIES: usize = 5;
const PAUSE: Duration = Duration::from_millis(200);

/// A query result on which the required number of peers agree.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Agreed {
    /// The contract's output.
    pub output: Bytes,
    /// The height at which the query ran.
    pub height: u64,
    /// Time of that block, nanoseconds since the Unix epoch.
    pub time_nano: i64,
    /// Digest of that block's header.
    pub header: Digest,
    /// The actors whose peers gave this result.
    pub actors: Vec<String>,
}

/// One peer's answer to a query.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PeerAnswer {
    /// The actor that runs the peer.
    pub actor: String,
    /// The result, or the message with which the peer rejected the query.
    pub answer: Result<wire::QueryReply, String>,
}

/// Why a query has no result on which enough peers agree.
#[derive(Debug, Clone, thiserror::Error)]
pub enum AgreementError {
    /// The peers gave different answers at the same height, so at least one is wrong.
    #[error("the peers of {} do not agree", names(.0))]
    Differ(Vec<PeerAnswer>),
    /// Too few peers answered.
    #[error("{} of {required} peers that must agree answer: {why}", .answered.len())]
    TooFew {
        /// The number of peers that must agree.
        required: usize,
        /// The actors whose peers answered.
        answered: Vec<String>,
        /// The errors of the peers that did not answer.
        why: String,
    },
    /// The peers kept answering at different heights.
    #[error("the peers answer as of different heights: {}", heights(.0))]
    Apart(Vec<PeerAnswer>),
    /// All peers rejected the query with the same message.
    #[error(transparent)]
    Refused(ClientError),
}

fn names(said: &[PeerAnswer]) -> String {
    let names: Vec<&str> = said.iter().map(|said| said.actor.as_str()).collect();
    names.join(" and ")
}

fn heights(said: &[PeerAnswer]) -> String {
    let heights = said.iter().map(|said| match &said.answer {
        Ok(reply) => format!("{} {}", said.actor, reply.height),
        Err(_) => format!("{} none", said.actor),
    });
    heights.collect::<Vec<_>>().join(", ")
}

/// The outcome of querying the peers once.
enum Round {
    Settled(Result<Agreed, AgreementError>),
    /// The answers are at different heights. Holds the lowest height, which all these peers have reached.
    Apart(u64, Vec<PeerAnswer>),
}

impl LedgerClient {
    /// Runs a contract query at the peers of `required` actors, and returns the result if all answers are
    /// identical and at the same height. Peers are tried in the client's order of preference. A peer that
    /// does not answer is replaced by the next.
    ///
    /// Agreement is not proof: these peers can lie together.
    ///
    /// # Errors
    /// See [`AgreementError`].
    pub async fn query_agreed(
        &self,
        required: usize,
        chaincode: &str,
        function: &str,
        argument: Bytes,
    ) -> Result<Agreed, AgreementError> {
        let mut request = wire::QueryRequest {
            chaincode: chaincode.to_owned(),
            function: function.to_owned(),
            argument,
            at_height: 0,
        };
        let (mut tries, mut actors) = (1, Vec::from_iter(self.peers().map(|peer| peer.actor)));
        loop {
            match self.ask_enough(&mut actors, required, &request).await {
                // Peers answer queries only at their newest heights. On a busy ledger, the requested height
                // can expire during one slow answer, so start again without a fixed height.
                Round::Settled(Err(AgreementError::TooFew { .. }))
                    if request.at_height > 0 && tries < TRIES =>
                {
                    request.at_height = 0;
                }
                Round::Settled(settled) => return settled,
                Round::Apart(_, said) if tries >= TRIES => return Err(AgreementError::Apart(said)),
                Round::Apart(height, _) => request.at_height = height,
            }
            tries += 1;
            tokio::time::sleep(PAUSE).await;
        }
    }

    /// Queries the peers of `actors` in order until `required` have answered. Moves the actors that did not
    /// answer to the end of `actors`: if the next round waited for them again, the other peers might no
    /// longer keep the requested height.
    async fn ask_enough(
        &self,
        actors: &mut [String],
        required: usize,
        request: &wire::QueryRequest,
    ) -> Round {
        let mut left = actors.to_vec();
        let (mut said, mut refused, mut silent) = (Vec::new(), None, Vec::new());
        while said.len() < required && !left.is_empty() {
            let missing = required - said.len();
            let rest = left.split_off(missing.min(left.len()));
            let asked = std::mem::replace(&mut left, rest);
            let answers = join_all(asked.iter().map(|actor| self.ask(actor, request))).await;
            for (actor, answer) in asked.into_iter().zip(answers) {
                match answer {
                    Ok(reply) => said.push(PeerAnswer {
                        actor,
                        answer: Ok(reply),
                    }),
                    Err(error) => match refusal(&error) {
                        Some(words) => {
                            let answer = Err(words.to_owned());
                            said.push(PeerAnswer { actor, answer });
                            refused = Some(error);
                        }
                        None => silent.push(format!("{actor}: {error}")),
                    },
                }
            }
        }
        actors.sort_by_key(|actor| !left.contains(actor) && said.iter().all(|said| said.actor != *actor));
        if said.len() >= required {
            return compare(said, refused);
        }
        Round::Settled(Err(AgreementError::TooFew {
            required,
            answered: said.into_iter().map(|said| said.actor).collect(),
            why: silent.join("; "),
        }))
    }

    async fn ask(&self, actor: &str, request: &wire::QueryRequest) -> Result<wire::QueryReply, ClientError> {
        let client = self.only(actor).ok_or_else(|| ClientError::NoPeer {
            tried: 0,
            attempts: format!("{actor} has no peer"),
        })?;
        client.query_with(request.clone()).await
    }
}

/// Returns the peer's message if the error rejects the query itself, and `None` if the peer merely failed to
/// answer. A rejection is compared like any other answer.
fn refusal(error: &ClientError) -> Option<&str> {
    match error {
        ClientError::Invalid { message, .. }
        | ClientError::NotFound { message, .. }
        | ClientError::Denied { message, .. } => Some(message),
        _ => None,
    }
}

fn compare(said: Vec<PeerAnswer>, refused: Option<ClientError>) -> Round {
    let heights: Vec<u64> = said
        .iter()
        .filter_map(|said| said.answer.as_ref().ok().map(|reply| reply.height))
        .collect();
    let lowest = heights.iter().min().copied();
    if let Some(lowest) = lowest
        && heights.iter().any(|height| *height != lowest)
    {
        return Round::Apart(lowest, said);
    }
    let alike = said.windows(2).all(|pair| pair[0].answer == pair[1].answer);
    match (said.first().map(|first| first.answer.clone()), refused) {
        (Some(Ok(reply)), None) if alike => Round::Settled(Ok(Agreed {
            header: <[u8; 32]>::try_from(reply.header.as_ref()).map_or(Digest::ZERO, Digest),
            output: reply.output,
            height: reply.height,
            time_nano: reply.time_nano,
            actors: said.into_iter().map(|said| said.actor).collect(),
        })),
        (_, Some(error)) if alike => Round::Settled(Err(AgreementError::Refused(error))),
        _ => Round::Settled(Err(AgreementError::Differ(said))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn said(actor: &str, height: u64, output: &'static str) -> PeerAnswer {
        let reply = wire::QueryReply {
            output: output.as_bytes().into(),
            height,
            time_nano: 1,
            header: vec![height as u8; 32].into(),
        };
        PeerAnswer {
            actor: actor.to_owned(),
            answer: Ok(reply),
        }
    }

    #[test]
    fn only_the_same_answer_as_of_one_block_is_agreed() {
        let agreed = compare(vec![said("a", 5, "yes"), said("b", 5, "yes")], None);
        let Round::Settled(Ok(agreed)) = agreed else {
            panic!("they agree")
        };
        assert_eq!((agreed.height, agreed.actors.len()), (5, 2));

        let mut forked = said("b", 5, "yes");
        if let Ok(reply) = &mut forked.answer {
            reply.header = vec![9; 32].into();
        }
        for other in [said("b", 5, "no"), forked] {
            let differ = compare(vec![said("a", 5, "yes"), other], None);
            assert!(matches!(differ, Round::Settled(Err(AgreementError::Differ(_)))));
        }
        let apart = compare(vec![said("a", 7, "yes"), said("b", 5, "no")], None);
        assert!(
            matches!(apart, Round::Apart(5, _)),
            "asked again as of the lower height"
        );
    }

    #[test]
    fn a_refusal_counts_when_all_refuse_alike() {
        let refuse = |actor: &str, words: &str| PeerAnswer {
            actor: actor.to_owned(),
            answer: Err(words.to_owned()),
        };
        let error = ClientError::Invalid {
            address: "b:1".to_owned(),
            message: "no".to_owned(),
        };
        let all = compare(vec![refuse("a", "no"), refuse("b", "no")], Some(error.clone()));
        assert!(matches!(all, Round::Settled(Err(AgreementError::Refused(_)))));
        for one in [said("a", 5, "yes"), refuse("a", "never")] {
            let differ = compare(vec![one, refuse("b", "no")], Some(error.clone()));
            assert!(matches!(differ, Round::Settled(Err(AgreementError::Differ(_)))));
        }
    }
}
