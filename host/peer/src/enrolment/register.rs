//! The enrolment register: tokens, and which key has enrolled under which name. Times are seconds since the
//! Unix epoch.

use e2l_ledger::{Digest, validate_name};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

const VERSION: u32 = 1;
/// Most tokens that are valid at once.
const MAX_TOKENS: usize = 1000;

/// Why a peer refuses to enrol a collector or to change a token.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum Refusal {
    /// The id prefix matches this many tokens, instead of exactly one.
    #[error("that id matches {0} tokens, and must match exactly one: see `e2l network token list`")]
    Unknown(usize),
    /// The name pattern is not a valid name with `*` wildcards.
    #[error("`{0}` is not a valid name pattern: use lower-case letters, digits, hyphens and `*`")]
    Pattern(String),
    /// The token has already expired, or there are too many tokens.
    #[error(
        "the token would have expired already, or {MAX_TOKENS} are valid: compare the clocks, or withdraw some"
    )]
    NotAdded,
    /// The name does not match the token's pattern.
    #[error(
        "the token enrols `{names}`, and not `{name}`: set the collector's `name`, or run `e2l network token create --names {name}`"
    )]
    OtherName {
        /// The pattern.
        names: String,
        /// The collector's name.
        name: String,
    },
    /// The token has no use left.
    #[error("the token is used up: make another with `e2l network token create`")]
    UsedUp,
    /// Another key has enrolled under this name.
    #[error(
        "another collector is named `{0}`: set another `name`, or replace that collector with a token from `e2l network token create --names {0}`"
    )]
    NameTaken(String),
    /// The collector's key is revoked.
    #[error("the collector's key is revoked: delete its key and certificate, and enrol it again")]
    RevokedKey,
    /// The caller is neither a token's holder nor an enrolled collector.
    #[error(
        "only a token, or an enrolled collector with its own key, gets a certificate: use `e2l network token create`"
    )]
    NotEnrolled,
    /// The peer lacks the enrolment authority's key.
    #[error("this peer has no enrolment authority: {0} (docs/how-to/renew.md)")]
    NoAuthority(String),
    /// A local failure, such as a file that cannot be written.
    #[error("the peer cannot enrol now: {0}")]
    Broken(String),
}

impl Refusal {
    /// Wraps any error as [`Self::Broken`].
    pub fn broken(error: impl ToString) -> Self {
        Self::Broken(error.to_string())
    }
}

/// The stored record of an enrolment token. It holds no secret.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct TokenRecord {
    /// The pattern of the names that the token can enrol; `*` matches any characters.
    pub names: String,
    /// The last second in which the token is valid.
    pub expires: i64,
    /// How many more collectors the token can enrol.
    pub uses: u32,
    /// The names that the token has enrolled.
    pub enrolled: Vec<String>,
}

/// A collector's request to enrol.
pub struct Request<'a> {
    /// The id of a valid token.
    pub token: Digest,
    /// The requested collector name.
    pub name: &'a str,
    /// The digest of the collector's key.
    pub key: Digest,
    /// Whether an authority of the actor has ever issued a certificate for this name and key.
    pub has_had_name: bool,
    /// Whether the ledger has a batch from a collector of this name.
    pub is_on_ledger: bool,
}

/// The content of `enrolment.json`: tokens by id, and key digests by collector name.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Register {
    version: u32,
    tokens: BTreeMap<Digest, TokenRecord>,
    collectors: BTreeMap<String, Digest>,
}

impl Default for Register {
    fn default() -> Self {
        Self {
            version: VERSION,
            tokens: BTreeMap::new(),
            collectors: BTreeMap::new(),
        }
    }
}

impl Register {
    /// Parses the register's JSON, and refuses an unknown version.
    pub fn parse(json: &[u8]) -> anyhow::Result<Self> {
        let register: Self = serde_json::from_slice(json)?;
        anyhow::ensure!(register.version == VERSION, "another release has written it");
        Ok(register)
    }

    /// Returns whether the token `id` exists and has not expired.
    pub fn is_valid(&self, id: &Digest, now: i64) -> bool {
        self.tokens.get(id).is_some_and(|token| now <= token.expires)
    }

    /// Returns the tokens that have not expired.
    pub fn tokens(&self, now: i64) -> Vec<(Digest, TokenRecord)> {
        let valid = self.tokens.iter().filter(|(id, _)| self.is_valid(id, now));
        valid.map(|(id, token)| (*id, token.clone())).collect()
    }

    /// Adds a token, and forgets the expired ones.
    pub fn add(&mut self, id: Digest, token: TokenRecord, now: i64) -> Result<(), Refusal> {
        if validate_name(&token.names.replace('*', "x")).is_err() || glob::Pattern::new(&token.names).is_err()
        {
            return Err(Refusal::Pattern(token.names));
        }
        self.tokens.retain(|_, token| now <= token.expires);
        if token.expires < now || self.tokens.len() >= MAX_TOKENS {
            return Err(Refusal::NotAdded);
        }
        self.tokens.entry(id).or_insert(token);
        Ok(())
    }

    /// Removes the only token whose hexadecimal id starts with `start`.
    pub fn withdraw(&mut self, start: &str) -> Result<(Digest, TokenRecord), Refusal> {
        let ids = self
            .tokens
            .keys()
            .filter(|id| !start.is_empty() && id.to_string().starts_with(start));
        match Vec::from_iter(ids.copied())[..] {
            [id] => self.tokens.remove_entry(&id).ok_or(Refusal::Unknown(0)),
            ref ids => Err(Refusal::Unknown(ids.len())),
        }
    }

    /// Binds a name to a key, which costs one use of the token. Repeating the request with the same key is
    /// free, in case a reply was lost.
    ///
    /// A name stays bound to its key. Otherwise, if many hosts share a token, any of them could take over
    /// another host's history. Only a token made for exactly that name can bind the name to a new key.
    pub fn enrol(&mut self, request: &Request<'_>) -> Result<(), Refusal> {
        let name = request.name.to_owned();
        let token = self.tokens.get_mut(&request.token).ok_or(Refusal::NotEnrolled)?;
        if !glob::Pattern::new(&token.names).is_ok_and(|pattern| pattern.matches(&name)) {
            let names = token.names.clone();
            return Err(Refusal::OtherName { names, name });
        }
        let holder = self.collectors.get(&name);
        if holder.map_or(request.has_had_name, |holder| *holder == request.key) {
            return Ok(());
        }
        if (holder.is_some() || request.is_on_ledger) && token.names != name {
            return Err(Refusal::NameTaken(name));
        }
        token.uses = token.uses.checked_sub(1).ok_or(Refusal::UsedUp)?;
        token.enrolled.push(name.clone());
        self.collectors.insert(name, request.key);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn add(register: &mut Register, id: u8, names: &str, uses: u32) -> Result<(), Refusal> {
        let token = TokenRecord {
            names: names.to_owned(),
            expires: 100,
            uses,
            enrolled: Vec::new(),
        };
        register.add(Digest([id; 32]), token, 0)
    }

    fn enrol(register: &mut Register, token: u8, name: &str, key: u8) -> Result<(), Refusal> {
        register.enrol(&Request {
            token: Digest([token; 32]),
            name,
            key: Digest([key; 32]),
            has_had_name: false,
            is_on_ledger: name == "node-old",
        })
    }

    #[test]
    fn a_token_is_limited_in_time_number_and_names() {
        let register = &mut Register::default();
        for pattern in ["", "Node", "a?", "[a]", "a**"] {
            assert_eq!(
                add(register, 1, pattern, 1),
                Err(Refusal::Pattern(pattern.to_owned()))
            );
        }
        add(register, 1, "node-*", 2).unwrap();
        assert!(register.is_valid(&Digest([1; 32]), 100) && !register.is_valid(&Digest([1; 32]), 101));
        assert!(matches!(
            enrol(register, 1, "db", 1),
            Err(Refusal::OtherName { .. })
        ));
        for (name, key) in [("node-1", 1), ("node-1", 1), ("node-2", 2), ("node-1", 1)] {
            enrol(register, 1, name, key).unwrap();
        }
        assert_eq!(enrol(register, 1, "node-3", 3), Err(Refusal::UsedUp));
        assert_eq!(register.withdraw("02").unwrap_err(), Refusal::Unknown(0));
        assert_eq!(
            register.withdraw("0101").unwrap().1.enrolled,
            ["node-1", "node-2"]
        );
        assert_eq!(enrol(register, 1, "node-1", 1), Err(Refusal::NotEnrolled));
    }

    #[test]
    fn only_a_token_for_exactly_its_name_replaces_a_collector() {
        let register = &mut Register::default();
        add(register, 1, "*", 9).unwrap();
        enrol(register, 1, "node-1", 1).unwrap();
        for (id, name) in [(2, "node-1"), (3, "node-old")] {
            assert_eq!(
                enrol(register, 1, name, id),
                Err(Refusal::NameTaken(name.to_owned()))
            );
            add(register, id, name, 1).unwrap();
            enrol(register, id, name, id).unwrap();
        }
        assert!(enrol(register, 1, "node-1", 1).is_err());
    }
}
