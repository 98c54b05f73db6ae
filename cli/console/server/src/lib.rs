//! The console's local server. It serves the page with its verifier, the peers' proofs for the page to verify, and an API for
//! scripts.
//!
//! ```text
//!                   ┌─ files    the page, and what it takes on trust
//! request ─► guard ─┼─ proofs   the peers' answers, unverified: the browser verifies them
//!                   └─ api      verified JSON for scripts
//! ```
//!
//! All data comes from the caller's [`Backend`], which uses the user's own certificate towards the peers. Any web page
//! that the user visits may send requests to the server, so data is served only with the [`Console`]'s random key. On
//! loopback the server also checks the `Host` header; behind a published port it cannot know its name.
//!
//! ```no_run
//! use e2l_console::{Backend, Console, listen, serve};
//! use e2l_daemon::Protection;
//!
//! async fn run(backend: impl Backend) -> std::io::Result<()> {
//!     let listener = listen(None).await?;
//!     let console = Console::new(backend, &listener, Protection::NONE, true, None)?;
//!     println!("Open {}", console.entrance());
//!     serve(listener, console, std::future::pending()).await;
//!     Ok(())
//! }
//! ```

#![cfg_attr(test, allow(clippy::unwrap_used, clippy::expect_used, clippy::panic))]
#![warn(clippy::print_stderr, clippy::print_stdout)]

mod api;
mod assets;
mod backend;
mod files;
mod guard;
mod headers;
mod proofs;
mod response;
mod server;
mod state;

pub use assets::Assets;
pub use backend::{Backend, Failure, FailureKind, Reply, UsageQuery, Viewer};
pub use files::verify_page;
pub use headers::{bearer, hardened};
pub use server::{listen, serve};
pub use state::Console;
