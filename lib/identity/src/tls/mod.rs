//! Mutual TLS 1.3 between the members of a network.
//!
//! [`server_config`] and [`client_config`] present this side's identity ([`Presented`]), and verify the other
//! side against the configuration that a [`Trust`] supplies. [`CertificateRefused`] explains a refusal.

mod handshake;
mod log_limit;
mod presented;
mod refusal;
mod trust;

pub use handshake::{IntroductionConfig, client_config, crypto_provider, introduction_config, server_config};
pub use log_limit::LogLimit;
pub use presented::Presented;
pub use refusal::CertificateRefused;
pub use trust::{ExpectedPeer, StaticTrust, Trust};
