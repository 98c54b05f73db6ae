//! Reads the response to one request for past events.

use super::super::EngineEvent;
use super::dialect::Dialect;
use super::endpoint::Endpoint;
use super::fault::{EngineError, Fault};
use super::lines::{self, Lines};
use super::raw;
use hyper::body::Incoming;

/// An async reader of the events in one response to `/events`.
pub struct Told {
    dialect: Dialect,
    path: String,
    body: Incoming,
    lines: Lines,
}

impl Told {
    /// Sends the request, and waits for the response's head.
    ///
    /// # Errors
    /// The request fails, times out or is refused.
    pub async fn open(endpoint: &Endpoint, dialect: Dialect, path: &str) -> Result<Self, EngineError> {
        let opened = raw::within(raw::open(endpoint, path)).await;
        Ok(Self {
            dialect,
            path: path.to_owned(),
            body: opened.map_err(|fault| fault.of(path))?,
            lines: Lines::default(),
        })
    }

    /// Returns the next event, or `None` at the end. It is safe to cancel this.
    ///
    /// # Errors
    /// The response breaks off, or holds something other than events.
    pub async fn next(&mut self) -> Result<Option<EngineEvent>, EngineError> {
        let next = self.read().await;
        next.map_err(|fault| fault.of(&self.path))
    }

    async fn read(&mut self) -> Result<Option<EngineEvent>, Fault> {
        loop {
            while let Some(line) = self.lines.next()? {
                if let Some(event) = lines::event(self.dialect, &line)? {
                    return Ok(Some(event));
                }
            }
            match raw::within(raw::next(&mut self.body)).await? {
                Some(data) => self.lines.push(&data),
                None => {
                    let last = self.lines.last().unwrap_or_default();
                    return lines::event(self.dialect, &last);
                }
            }
        }
    }
}
