//! Health checks of the locally installed portal, for `e2l doctor` and `e2l status`.

use super::installation::Installation;
use crate::session::Session;
use crate::settings::INSTALLED_DIR;
use crate::unix_now_nano;
use e2l_daemon::Checkup;
use e2l_portal::Settings;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

/// Returns this machine's directories, if the session acts as its portal.
fn installed(session: &Session) -> Option<Installation> {
    let home = Installation::at(Path::new(INSTALLED_DIR));
    (session.customers().ok()?.path().starts_with(&home.portal) && home.portal_settings().exists())
        .then_some(home)
}

/// Checks the portal's peer, settings, port and backups, and returns its settings. An error includes the remedy.
fn examine(home: &Installation) -> Result<Settings, String> {
    if home.peer_settings().exists() && !home.peer_can_run() {
        return Err("its peer has no signing key; after a lost disk, run `e2l portal restore`".to_owned());
    }
    let settings = Settings::load(Some(&home.portal_settings()))?;
    e2l_portal::check_from_outside(&settings, unix_now_nano())?;
    Ok(settings)
}

fn failing_deliveries(session: &Session) -> Option<String> {
    let waiting = session.customers().ok()?.undelivered().ok()?;
    let count = waiting.iter().filter(|one| one.error.is_some()).count();
    (count > 0).then(|| format!("mails or webhooks fail ({count}); see `e2l portal outbox`"))
}

/// Returns the fault of this machine's portal, if there is a portal and it has one.
pub fn fault(session: &Session) -> Option<String> {
    examine(&installed(session)?)
        .err()
        .or_else(|| failing_deliveries(session))
}

/// Reports on this machine's portal, if there is one.
pub fn check(session: &Session, checkup: &mut Checkup) {
    let Some(home) = installed(session) else { return };
    let Some(Settings { backups, .. }) = checkup.require("portal", examine(&home)) else {
        return;
    };
    // No failure, because this is the image's health check, and one wrong address must not take the page offline.
    match failing_deliveries(session) {
        Some(warning) => checkup.warn("portal", warning),
        None => checkup.pass("portal", "it runs, and has a backup of the last day"),
    }
    let device = |path: &Path| path.metadata().map(|found| found.dev()).ok();
    let place = backups.display();
    match device(&backups) == device(&home.portal) {
        true => checkup.warn(
            "backups",
            format!("{place} is on the portal's own disk, and would be lost with it; mount another machine's storage there"),
        ),
        false => checkup.pass("backups", format!("{place} is on another file system")),
    }
}
