//! Whether a configuration trusts a certificate (docs/spec/certificates.md, "Good at a time").

use super::in_force::InForce;
use crate::pki::{Certificate, CertificateError, is_issued};

impl Certificate {
    /// Checks that the configuration trusts the certificate at `time_nano` (nanoseconds since the Unix
    /// epoch).
    ///
    /// # Errors
    /// The certificate is for another network or an unknown actor, its key is revoked, none of the actor's
    /// authorities has issued it, or the time is outside its validity.
    pub fn check(&self, in_force: &InForce, time_nano: i64) -> Result<(), CertificateError> {
        self.check_trusted(in_force)?;
        let seconds = time_nano.div_euclid(1_000_000_000);
        if seconds < self.not_before() {
            return Err(self.not_trusted("it is not valid yet"));
        }
        if seconds > self.not_after() {
            return Err(self.not_trusted("it has expired"));
        }
        Ok(())
    }

    /// Like [`check`](Self::check), but also accepts a certificate that becomes valid after `time_nano`. Use
    /// it for signatures that may have been made later than that time.
    ///
    /// # Errors
    /// As [`Certificate::check`].
    pub fn check_since(&self, in_force: &InForce, time_nano: i64) -> Result<(), CertificateError> {
        let begins = self.not_before().saturating_mul(1_000_000_000);
        self.check(in_force, time_nano.max(begins))
    }

    /// Like [`check`](Self::check), but ignores the validity period. Use it for an earlier signature that
    /// should still count after the certificate has expired.
    ///
    /// # Errors
    /// As [`Certificate::check`], except expiry.
    pub fn check_trusted(&self, in_force: &InForce) -> Result<(), CertificateError> {
        self.check_network(in_force)?;
        let member = self.member();
        if in_force.revokes(self) {
            return Err(CertificateError::Revoked {
                actor: member.actor.clone(),
                member: member.to_string(),
            });
        }
        self.check_issuer(in_force)
    }

    /// Checks only the network and the issuer, ignoring expiry and revocation. Use it to attribute a past
    /// signature.
    ///
    /// # Errors
    /// As [`Certificate::check`], except revocation and expiry.
    pub fn check_issued(&self, in_force: &InForce) -> Result<(), CertificateError> {
        self.check_network(in_force)?;
        self.check_issuer(in_force)
    }

    fn check_network(&self, in_force: &InForce) -> Result<(), CertificateError> {
        if self.network() == in_force.network {
            return Ok(());
        }
        Err(CertificateError::OtherNetwork {
            found: self.network().to_owned(),
            expected: in_force.network.clone(),
        })
    }

    fn check_issuer(&self, in_force: &InForce) -> Result<(), CertificateError> {
        let actor = &self.member().actor;
        let known = in_force.actor(actor);
        let known = known.ok_or_else(|| CertificateError::UnknownActor(actor.clone()))?;
        if is_issued(self, &known.authorities) {
            return Ok(());
        }
        Err(self.not_trusted("none of them has issued this certificate"))
    }

    fn not_trusted(&self, why: &'static str) -> CertificateError {
        let member = self.member();
        CertificateError::NotTrusted {
            actor: member.actor.clone(),
            member: member.to_string(),
            why,
        }
    }
}
