//! The links that open customers' pages.

use super::OfCustomer;
use super::paging::{Page, Paging};
use crate::problem::{Problem, Result};
use crate::state::Portal;
use axum::extract::{Path, Query, State};
use axum::http::StatusCode;
use axum::routing::{delete, get};
use axum::{Json, Router};
use e2l_reader::rfc3339;
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, OpenApi, ToSchema};

#[derive(OpenApi)]
#[openapi(paths(list_links, add_link, revoke_links, revoke_link))]
pub struct Paths;

pub fn routes() -> Router<Portal> {
    Router::new()
        .route(
            "/customers/{customer}/links",
            get(list_links).post(add_link).delete(revoke_links),
        )
        .route("/customers/{customer}/links/{id}", delete(revoke_link))
}

#[derive(Serialize, ToSchema)]
struct Link {
    id: String,
    /// The secret address. Only the response that makes the link has it.
    #[serde(skip_serializing_if = "Option::is_none")]
    url: Option<String>,
    #[schema(format = DateTime)]
    created: String,
    #[schema(format = DateTime)]
    expires: String,
}

fn link(link: e2l_customers::Link, url: Option<String>) -> Link {
    Link {
        id: link.id,
        url,
        created: rfc3339(link.created),
        expires: rfc3339(link.expires),
    }
}

/// Lists a customer's links that work, including those in mails.
#[utoipa::path(get, path = "/customers/{customer}/links", tag = "links", params(OfCustomer, Paging), responses((status = 200, body = Page<Link>)))]
async fn list_links(
    State(portal): State<Portal>,
    Path(of): Path<OfCustomer>,
    Query(paging): Query<Paging>,
) -> Result<Json<Page<Link>>> {
    portal
        .blocking(move |portal| {
            portal.record(&of.customer)?;
            let all = portal.file.lock().links(&of.customer, portal.backend.now())?;
            paging.cut(all.into_iter().map(|one| (one.id.clone(), one)), |one| {
                Ok(link(one, None))
            })
        })
        .await
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
#[serde(deny_unknown_fields)]
struct Lifetime {
    /// For how many days it works; by default 45.
    #[param(minimum = 1, maximum = 366)]
    days: Option<u16>,
}

/// Makes a link. Whoever has it sees this customer's page, and can accept and dispute its bills.
#[utoipa::path(post, path = "/customers/{customer}/links", tag = "links", params(OfCustomer, Lifetime), responses((status = 201, body = Link)))]
async fn add_link(
    State(portal): State<Portal>,
    Path(of): Path<OfCustomer>,
    Query(lifetime): Query<Lifetime>,
    body: axum::body::Bytes,
) -> Result<(StatusCode, Json<Link>)> {
    let days = lifetime.days.unwrap_or(e2l_customers::Link::DAYS);
    // A lifetime in the body would be ignored, and the link would work for longer than meant.
    if !(1..=e2l_customers::Link::MAX_DAYS).contains(&days) || !matches!(body.trim_ascii(), b"" | b"{}") {
        return Err(Problem::malformed("this takes no body, and `?days=` of 1 to 366"));
    }
    portal
        .blocking(move |portal| {
            portal.record(&of.customer)?;
            portal.refuse_erased(&of.customer)?;
            let (made, url) =
                portal
                    .file
                    .lock()
                    .add_link(&portal.url, &of.customer, portal.backend.now(), days)?;
            Ok((StatusCode::CREATED, Json(link(made, Some(url)))))
        })
        .await
}

/// Revokes all of a customer's links.
#[utoipa::path(delete, path = "/customers/{customer}/links", tag = "links", params(OfCustomer), responses((status = 204)))]
async fn revoke_links(State(portal): State<Portal>, Path(of): Path<OfCustomer>) -> Result<StatusCode> {
    portal
        .blocking(move |portal| {
            // Revoking must work while no peer answers.
            if portal.file.lock().revoke_links(&of.customer, None)? == 0 {
                portal.record(&of.customer)?;
            }
            Ok(StatusCode::NO_CONTENT)
        })
        .await
}

/// Revokes one link.
#[utoipa::path(delete, path = "/customers/{customer}/links/{id}", tag = "links", params(OfCustomer, ("id" = String, Path)), responses((status = 204)))]
async fn revoke_link(
    State(portal): State<Portal>,
    Path((customer, id)): Path<(String, String)>,
) -> Result<StatusCode> {
    portal
        .blocking(
            move |portal| match portal.file.lock().revoke_links(&customer, Some(&id))? {
                0 => Err(Problem::not_found("link")),
                _ => Ok(StatusCode::NO_CONTENT),
            },
        )
        .await
}
