//! Extracts a containerd container's CPU and memory limits from its OCI runtime specification.

use super::api::containers::Container;
use e2l_ledger::event::Resources;
use serde::Deserialize;

/// The OCI runtime specification, reduced to the fields needed here.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct Spec {
    linux: Option<Linux>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct Linux {
    resources: Option<Limits>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct Limits {
    cpu: Option<Cpu>,
    memory: Option<Memory>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct Cpu {
    shares: Option<i64>,
    quota: Option<i64>,
    period: Option<i64>,
    cpus: Option<String>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct Memory {
    limit: Option<i64>,
    reservation: Option<i64>,
}

/// Removes the large OCI specification from a container, and returns the limits in it. Returns `None` if
/// there is no readable Linux specification, as for a Windows container.
pub fn take(container: &mut Container) -> Option<Resources> {
    let spec = container.spec.take()?;
    let spec: Spec = serde_json::from_slice(&spec.value).ok()?;
    let limits = spec.linux?.resources.unwrap_or_default();
    let (cpu, memory) = (limits.cpu.unwrap_or_default(), limits.memory.unwrap_or_default());
    // Like Docker, containerd's clients write 0 for a limit that is not set.
    let asked_for = |value: Option<i64>| value.filter(|value| *value != 0);
    Some(Resources {
        cpu_quota: asked_for(cpu.quota),
        cpu_period: asked_for(cpu.period),
        cpu_shares: asked_for(cpu.shares),
        cpuset_cpus: cpu.cpus.and_then(crate::source::common::cpuset::recorded),
        memory: asked_for(memory.limit),
        memory_reservation: asked_for(memory.reservation),
        ..Resources::default()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn taken(spec: &str) -> Option<Resources> {
        let mut container = Container {
            spec: Some(prost_types::Any {
                type_url: "types.containerd.io/opencontainers/runtime-spec/1/Spec".to_owned(),
                value: spec.as_bytes().to_vec(),
            }),
            ..Container::default()
        };
        let found = take(&mut container);
        assert_eq!(container.spec, None, "it is long");
        found
    }

    #[test]
    fn what_the_specification_reserves_is_read_and_nothing_else() {
        let spec = r#"{"ociVersion":"1.0.2","process":{"args":["sh"]},"linux":{"resources":{"devices":[{"allow":false}],
            "cpu":{"shares":512,"quota":50000,"period":100000,"cpus":"0-1"},"memory":{"limit":1048576,"reservation":0}}}}"#;
        let expected = Resources {
            cpu_quota: Some(50_000),
            cpu_period: Some(100_000),
            cpu_shares: Some(512),
            cpuset_cpus: Some("0-1".to_owned()),
            memory: Some(1_048_576),
            ..Resources::default()
        };
        assert_eq!(taken(spec), Some(expected));
        assert_eq!(taken(r#"{"linux":{}}"#), Some(Resources::default()));
        assert_eq!(taken(r#"{"windows":{}}"#), None);
        assert_eq!(taken("{"), None);
    }
}
