//! Opens the portal, and puts its routes together.

use crate::backend::Backend;
use crate::background::{self, Background};
use crate::settings::Settings;
use crate::state::{Portal, Shared, Traffic};
use crate::{account, api, guard, page};
use axum::Router;
use axum::extract::DefaultBodyLimit;
use axum::middleware::from_fn_with_state;
use e2l_daemon::{HttpsError, Protection, serve_browsers, serve_metrics};
use parking_lot::Mutex;
use std::sync::Arc;
use tokio::net::TcpListener;

/// A portal's bound port, and what it serves there.
pub struct Listener(TcpListener, Router);

impl Portal {
    /// Checks the settings, and binds the ports. It needs no peer.
    ///
    /// # Errors
    /// A setting, a file or a port cannot be used. The message says which, and what to do.
    pub async fn open(backend: impl Backend, settings: Settings) -> Result<(Self, Listener), String> {
        let protection = Protection::of(settings.listen, &settings.tls, settings.behind_proxy).map_err(
            |error| match error {
                HttpsError::Plain(_) => {
                    format!("{error}: set `tls.certificate` and `tls.key`, or `behind_proxy = true`")
                }
                HttpsError::Files(why) => format!("`tls`: {why}"),
            },
        )?;
        let (background, page) = (Background::of(&settings)?, page::routes(&settings)?);
        let unbound = |error| {
            format!(
                "cannot listen on {}: {error}; stop what listens there, or change `listen`",
                settings.listen
            )
        };
        let listener = TcpListener::bind(settings.listen).await.map_err(unbound)?;
        let address = listener.local_addr().map_err(unbound)?;
        let url = settings
            .url
            .clone()
            .unwrap_or_else(|| format!("http://{address}"));
        let mut file = backend.file().map_err(|error| error.to_string())?;
        // The settings may have been corrected.
        let prepared = file.set_portal_url(&url).and_then(|()| file.retry_all());
        prepared.map_err(|error| error.to_string())?;
        let portal = Self(Arc::new(Shared {
            backend: Box::new(backend),
            settings,
            url,
            protection,
            file: Mutex::new(file),
            background,
            traffic: Traffic::default(),
        }));
        let monitored = serve_metrics(&portal.settings.metrics, portal.0.clone()).await;
        monitored.map_err(|error| error.to_string())?;
        let routes = page
            .merge(account::routes(&portal))
            .nest("/api/v1", api::routes(&portal))
            // `guard::buffered` has the limits.
            .layer(DefaultBodyLimit::disable())
            .layer(from_fn_with_state(portal.clone(), guard::admit))
            .with_state(portal.clone());
        Ok((portal, Listener(listener, routes)))
    }

    /// Returns the address at which customers reach the portal.
    pub fn url(&self) -> &str {
        &self.0.url
    }

    /// Serves requests, and does the background work, until `stop` completes. Work that blocks may still run then, and can
    /// be killed at any moment.
    pub async fn serve(&self, Listener(listener, routes): Listener, stop: impl Future<Output = ()>) {
        let _background = background::start(self);
        tokio::select! {
            _ = serve_browsers(listener, routes, self.protection.clone()) => {}
            () = stop => {}
        }
    }
}
