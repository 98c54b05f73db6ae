//! containerd's interface, generated from `proto/containerd`.

/// Its events, as messages.
pub mod happened {
    include!("../../generated/containerd.events.rs");
}

/// Its event service.
pub mod events {
    include!("../../generated/containerd.services.events.v1.rs");
}

/// Its containers.
pub mod containers {
    include!("../../generated/containerd.services.containers.v1.rs");
}

/// Their processes.
pub mod tasks {
    include!("../../generated/containerd.services.tasks.v1.rs");
}

/// Its blobs, among them the manifests and configurations of images.
pub mod content {
    include!("../../generated/containerd.services.content.v1.rs");
}

/// Its images.
pub mod images {
    include!("../../generated/containerd.services.images.v1.rs");
}

/// The namespaces that all of these are in.
pub mod namespaces {
    include!("../../generated/containerd.services.namespaces.v1.rs");
}

/// Its service for Kubernetes, the Container Runtime Interface.
pub mod cri {
    include!("../../generated/runtime.v1.rs");
}

/// What it is.
pub mod version {
    include!("../../generated/containerd.services.version.v1.rs");
}

/// Nanoseconds since the Unix epoch; `None` for none, and for the year 1 of a moment that never was.
pub fn nano(moment: Option<&prost_types::Timestamp>) -> Option<i64> {
    let moment = moment?;
    let nano = moment
        .seconds
        .checked_mul(1_000_000_000)?
        .checked_add(i64::from(moment.nanos))?;
    (nano > 0).then_some(nano)
}
