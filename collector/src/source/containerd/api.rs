//! containerd's gRPC interface, generated from `proto/containerd`.

/// The payloads of containerd's events.
pub mod happened {
    include!("../../generated/containerd.events.rs");
}

/// The event service.
pub mod events {
    include!("../../generated/containerd.services.events.v1.rs");
}

/// The container service.
pub mod containers {
    include!("../../generated/containerd.services.containers.v1.rs");
}

/// The task service. A task is a container's main process.
pub mod tasks {
    include!("../../generated/containerd.services.tasks.v1.rs");
}

/// The content service, which serves blobs such as the manifests and configurations of images.
pub mod content {
    include!("../../generated/containerd.services.content.v1.rs");
}

/// The image service.
pub mod images {
    include!("../../generated/containerd.services.images.v1.rs");
}

/// The namespace service.
pub mod namespaces {
    include!("../../generated/containerd.services.namespaces.v1.rs");
}

/// The Container Runtime Interface (CRI), which containerd offers to Kubernetes.
pub mod cri {
    include!("../../generated/runtime.v1.rs");
}

/// The version service.
pub mod version {
    include!("../../generated/containerd.services.version.v1.rs");
}

/// Converts a timestamp to nanoseconds since the Unix epoch. Returns `None` if it is absent or out of range,
/// such as the year 1 that containerd writes for "never".
pub fn nano(moment: Option<&prost_types::Timestamp>) -> Option<i64> {
    let moment = moment?;
    let nano = moment
        .seconds
        .checked_mul(1_000_000_000)?
        .checked_add(i64::from(moment.nanos))?;
    (nano > 0).then_some(nano)
}
