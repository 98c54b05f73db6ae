//! `portal.toml` (docs/reference/portal.md).

use crate::texts::Language;
use axum::http::Uri;
use e2l_daemon::{MetricsOptions, TlsFiles, is_loopback, load_settings};
use serde::Deserialize;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};

/// The portal's settings.
#[derive(Clone, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Settings {
    pub(crate) name: String,
    pub(crate) url: Option<String>,
    pub(crate) listen: SocketAddr,
    pub(crate) behind_proxy: bool,
    pub(crate) tls: TlsFiles,
    pub(crate) logo: Option<PathBuf>,
    pub(crate) language: Language,
    pub(crate) bills: PathBuf,
    /// The directory of backups.
    pub backups: PathBuf,
    pub(crate) month_end_day: Option<u8>,
    pub(crate) mail: MailSettings,
    pub(crate) webhook: WebhookSettings,
    pub(crate) metrics: MetricsOptions,
}

#[derive(Clone, Default, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct MailSettings {
    pub server: String,
    pub from: String,
    pub user: Option<String>,
    pub password: Option<String>,
    pub tls: Option<MailTls>,
}

#[derive(Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum MailTls {
    Starttls,
    Implicit,
    None,
}

#[derive(Clone, Default, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct WebhookSettings {
    pub url: String,
    pub secret: String,
}

impl Default for Settings {
    fn default() -> Self {
        Self {
            name: String::new(),
            url: None,
            listen: (Ipv4Addr::LOCALHOST, 7800).into(),
            behind_proxy: false,
            tls: TlsFiles::default(),
            logo: None,
            language: Language::default(),
            bills: "bills".into(),
            backups: "backups".into(),
            month_end_day: None,
            mail: MailSettings::default(),
            webhook: WebhookSettings::default(),
            metrics: MetricsOptions::default(),
        }
    }
}

impl Settings {
    /// Reads the file, by default `portal.toml`, and the variables `E2L_PORTAL_*`. Relative paths start at its directory.
    ///
    /// # Errors
    /// The file cannot be read, or a setting is invalid. The message names it.
    pub fn load(file: Option<&Path>) -> Result<Self, String> {
        let (mut settings, base): (Self, _) =
            load_settings("portal", file).map_err(|error| error.to_string())?;
        let files = [
            &mut settings.logo,
            &mut settings.tls.certificate,
            &mut settings.tls.key,
        ];
        for path in files
            .into_iter()
            .flatten()
            .chain([&mut settings.bills, &mut settings.backups])
        {
            *path = base.join(&path);
        }
        settings.checked()
    }

    fn checked(mut self) -> Result<Self, String> {
        if self.name.trim().is_empty() {
            return Err("`name` is missing: write your company's, as customers know it".to_owned());
        }
        if self.month_end_day.is_some_and(|day| !(1..=28).contains(&day)) {
            return Err("`month_end_day` must be 1 to 28".to_owned());
        }
        self.url = self
            .url
            .as_deref()
            .map(check_url)
            .transpose()
            .map_err(|why| format!("`url`: {why}"))?;
        if self.url.is_none() && (self.behind_proxy || self.tls.certificate.is_some()) {
            return Err("`url` is missing: write the address at which customers reach the portal".to_owned());
        }
        Ok(self)
    }
}

/// Parses an address that has HTTPS, or is on loopback.
pub fn protected_uri(text: &str) -> Result<Uri, String> {
    let uri: Option<Uri> = text.parse().ok();
    let is_protected = |uri: &Uri| match (uri.scheme_str(), uri.host()) {
        (Some("https"), Some(_)) => true,
        (Some("http"), Some(host)) => is_loopback(host),
        _ => false,
    };
    uri.filter(is_protected)
        .ok_or_else(|| "write an address that begins with https://, or with http://localhost".to_owned())
}

/// Checks the address at which customers reach the portal, and returns it without a final slash.
///
/// # Errors
/// It is no address, or links to it would travel in the clear.
pub fn check_url(text: &str) -> Result<String, String> {
    protected_uri(text)?;
    match text.contains(['?', '#']) {
        true => Err("write it without `?` and `#`".to_owned()),
        false => Ok(text.trim_end_matches('/').to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(more: &str) -> Result<Option<String>, String> {
        let settings: Settings = toml::from_str(&format!("name = 'Example'\n{more}")).unwrap();
        Ok(settings.checked()?.url)
    }

    #[test]
    fn links_never_travel_in_the_clear() {
        assert_eq!(
            read("url = 'https://a.example/bills/'").unwrap().unwrap(),
            "https://a.example/bills"
        );
        assert!(read("url = 'http://[::1]:80'").is_ok() && read("").is_ok());
        for url in [
            "http://a.example",
            "http://localhost.a.example",
            "a.example",
            "https://a.example/#x",
        ] {
            assert!(
                read(&format!("url = '{url}'")).unwrap_err().starts_with("`url`"),
                "{url}"
            );
        }
        assert!(
            read("behind_proxy = true")
                .unwrap_err()
                .contains("`url` is missing")
        );
    }
}
