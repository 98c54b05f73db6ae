//! Readings of what no container engine reports.

use super::idempotency::{Once, first_time};
use crate::backend::{NewReading, Recorded};
use crate::guard::Object;
use crate::problem::Result;
use crate::state::Portal;
use axum::extract::State;
use axum::routing::post;
use axum::{Json, Router};
use serde::Deserialize;
use utoipa::{OpenApi, ToSchema};

#[derive(OpenApi)]
#[openapi(paths(add_readings))]
pub struct Paths;

pub fn routes() -> Router<Portal> {
    Router::new().route("/readings", post(add_readings))
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct NewReadings {
    #[schema(max_items = 50_000)]
    readings: Vec<NewReading>,
}

/// Hands in readings, as `e2l customer reading import` does. If the error has `rows`, none was recorded.
#[utoipa::path(post, path = "/readings", tag = "readings", request_body = NewReadings, responses((status = 200, body = Recorded)))]
async fn add_readings(
    State(portal): State<Portal>,
    once: Once,
    Object(new): Object<NewReadings>,
) -> Result<Json<Recorded>> {
    portal
        .blocking(move |portal| {
            // With a later time, a retry's counter could look like a reset.
            let now = first_time(portal, once)?;
            portal.backend.record_readings(new.readings, now).map(Json)
        })
        .await
}
