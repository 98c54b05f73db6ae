//! What a call may write.

/// A call's write permission. Every call may read all of its contract's state.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Access {
    /// No writes: a query.
    Nothing,
    /// Keys and logs.
    Everything,
    /// Only keys that begin with this prefix, and no logs.
    Keys(String),
}

impl Access {
    /// Checks that a key may be written or removed.
    ///
    /// # Errors
    /// The text for the call's result.
    pub fn put(&self, key: &[u8]) -> Result<(), String> {
        match self {
            Self::Nothing => Err(QUERY.to_owned()),
            Self::Keys(prefix) if !key.starts_with(prefix.as_bytes()) => Err(format!(
                "a step of a preparation writes only keys that begin with `{prefix}`"
            )),
            Self::Everything | Self::Keys(_) => Ok(()),
        }
    }

    /// Checks that logs may be appended to.
    ///
    /// # Errors
    /// The text for the call's result.
    pub fn append(&self) -> Result<(), String> {
        match self {
            Self::Nothing => Err(QUERY.to_owned()),
            Self::Keys(_) => Err(
                "no transaction is executed here whose entry it would be: a preparation, and a \
                 migration after one, may not append to logs"
                    .to_owned(),
            ),
            Self::Everything => Ok(()),
        }
    }
}

const QUERY: &str = "a query may not write";
