//! The certificates that a reader trusts to certify authorities.

use crate::Error;
use rustls_pki_types::pem::PemObject;
use rustls_pki_types::{CertificateDer, TrustAnchor};

const PUBLIC: &[u8] = include_bytes!("roots.pem");

/// Trusted root certificates. The default has the built-in public ones.
#[derive(Debug, Clone)]
pub struct Roots(pub(crate) Vec<TrustAnchor<'static>>);

impl Default for Roots {
    fn default() -> Self {
        Self(anchors(PUBLIC).unwrap_or_default())
    }
}

impl Roots {
    /// Adds the certificates of a PEM file.
    ///
    /// # Errors
    /// It has none, or a malformed one.
    pub fn add(&mut self, pem: &[u8]) -> Result<(), Error> {
        let added = anchors(pem).filter(|added| !added.is_empty());
        self.0
            .extend(added.ok_or_else(|| Error::Malformed("certificates in PEM are expected".to_owned()))?);
        Ok(())
    }
}

fn anchors(pem: &[u8]) -> Option<Vec<TrustAnchor<'static>>> {
    let anchor = |der: CertificateDer<'_>| Some(webpki::anchor_from_trusted_cert(&der).ok()?.to_owned());
    CertificateDer::pem_slice_iter(pem)
        .map(|der| anchor(der.ok()?))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::algorithms::Hash;

    /// After appending a root, raise the number and note the new digest.
    #[test]
    fn the_public_roots_only_grow() {
        let keys = Roots::default().0.into_iter().take(9);
        let keys = Vec::from_iter(keys.flat_map(|root| root.subject_public_key_info.to_vec()));
        assert_eq!(
            Hash::Sha256.digest(&keys)[..8],
            [35, 132, 14, 120, 120, 163, 67, 150]
        );
    }
}
