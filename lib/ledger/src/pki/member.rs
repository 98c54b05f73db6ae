//! Members and their roles. A member is identified by a SPIFFE id.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};
use std::fmt;
use std::str::FromStr;

/// A member's role, which determines what it may do.
#[derive(
    Debug,
    Clone,
    Copy,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Hash,
    BorshSerialize,
    BorshDeserialize,
    Serialize,
    Deserialize,
)]
#[serde(rename_all = "lowercase")]
pub enum Role {
    /// Orders, executes and endorses blocks for its actor.
    Peer,
    /// Submits the events of one container engine.
    Collector,
    /// Signs requests for its actor, including governance calls.
    Admin,
    /// Only reads.
    Client,
    /// Reads everything, for an actor that does not vote.
    Auditor,
    /// Reads, and signs calls for its actor, such as those about bills. It cannot change the network.
    Finance,
}

impl Role {
    /// Returns the role's name in SPIFFE ids and in output.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Peer => "peer",
            Self::Collector => "collector",
            Self::Admin => "admin",
            Self::Client => "client",
            Self::Auditor => "auditor",
            Self::Finance => "finance",
        }
    }
}

impl fmt::Display for Role {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

impl FromStr for Role {
    type Err = InvalidName;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        [
            Self::Peer,
            Self::Collector,
            Self::Admin,
            Self::Client,
            Self::Auditor,
            Self::Finance,
        ]
        .into_iter()
        .find(|role| role.as_str() == text)
        .ok_or_else(|| InvalidName {
            name: text.to_owned(),
            why: "is not a role",
        })
    }
}

/// An invalid name, role or SPIFFE id.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error(
    "`{name}` {why}: names have 1 to 63 lower-case letters, digits and hyphens and start with a letter or digit"
)]
pub struct InvalidName {
    /// The invalid text.
    pub name: String,
    /// The rule that the text violates.
    pub why: &'static str,
}

/// Maximum length of a name, in bytes.
pub(crate) const MAX_NAME: usize = 63;

/// Validates the name of a network, actor, member or contract. A valid name is safe as part of a SPIFFE id,
/// as a file name and as a host name.
///
/// # Errors
/// The name is not 1 to 63 lower-case letters, digits and hyphens, or it starts with a hyphen.
pub fn validate_name(name: &str) -> Result<(), InvalidName> {
    let fail = |why| {
        Err(InvalidName {
            name: name.to_owned(),
            why,
        })
    };
    if name.is_empty() || name.len() > MAX_NAME {
        return fail("has the wrong length");
    }
    if !name
        .bytes()
        .all(|b| b.is_ascii_lowercase() || b.is_ascii_digit() || b == b'-')
    {
        return fail("holds other characters");
    }
    if name.starts_with('-') {
        return fail("starts with a hyphen");
    }
    Ok(())
}

/// A member of the network: one certificate's holder. Sorted by actor, role, name.
#[derive(
    Debug,
    Clone,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Hash,
    BorshSerialize,
    BorshDeserialize,
    Serialize,
    Deserialize,
)]
pub struct Member {
    /// The actor whose authority issued the member's certificate.
    pub actor: String,
    /// The member's role.
    pub role: Role,
    /// The member's name within its actor. It is also the certificate's CommonName.
    pub name: String,
}

impl Member {
    /// Returns the member with the role `peer` and this actor and name.
    pub fn peer(actor: &str, name: &str) -> Self {
        Self {
            actor: actor.to_owned(),
            role: Role::Peer,
            name: name.to_owned(),
        }
    }

    /// The SPIFFE id `spiffe://<network>/<actor>/<role>/<name>`.
    pub fn spiffe_id(&self, network: &str) -> String {
        format!("spiffe://{network}/{}/{}/{}", self.actor, self.role, self.name)
    }

    /// Parses a SPIFFE id into the network's name and the member.
    ///
    /// # Errors
    /// The URI is not `spiffe://<network>/<actor>/<role>/<name>`, or one of its parts is invalid.
    pub fn from_spiffe_id(uri: &str) -> Result<(String, Self), InvalidName> {
        let fail = || InvalidName {
            name: uri.to_owned(),
            why: "is not of the form spiffe://<network>/<actor>/<role>/<name>",
        };
        let rest = uri.strip_prefix("spiffe://").ok_or_else(fail)?;
        let parts: Vec<&str> = rest.split('/').collect();
        let [network, actor, role, name] = parts.as_slice() else {
            return Err(fail());
        };
        for part in [network, actor, name] {
            validate_name(part)?;
        }
        let member = Self {
            actor: (*actor).to_owned(),
            role: role.parse()?,
            name: (*name).to_owned(),
        };
        Ok(((*network).to_owned(), member))
    }
}

impl FromStr for Member {
    type Err = InvalidName;

    /// Parses `actor/role/name`, the form in which a member is displayed.
    fn from_str(text: &str) -> Result<Self, InvalidName> {
        let parts: Vec<&str> = text.split('/').collect();
        let [actor, role, name] = parts.as_slice() else {
            return Err(InvalidName {
                name: text.to_owned(),
                why: "is not of the form actor/role/name",
            });
        };
        validate_name(actor)?;
        validate_name(name)?;
        Ok(Self {
            actor: (*actor).to_owned(),
            role: role.parse()?,
            name: (*name).to_owned(),
        })
    }
}

impl fmt::Display for Member {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}/{}", self.actor, self.role, self.name)
    }
}
