//! Compares image names. One image has several spellings, such as `nginx` and
//! `docker.io/library/nginx:latest`.

/// The registry prefixes of Docker Hub. Docker omits them, but Podman and containerd write them.
const DOCKER_HUB: [&str; 2] = ["docker.io/", "index.docker.io/"];
/// The prefix of Docker Hub's official images, which Docker omits too.
const OFFICIAL: &str = "library/";
/// The tag of a name that has neither tag nor digest.
const DEFAULT_TAG: &str = "latest";

/// The parts of an image's name.
#[derive(Debug, PartialEq, Eq)]
struct ImageName<'a> {
    repository: &'a str,
    tag: Option<&'a str>,
    digest: Option<&'a str>,
}

impl<'a> ImageName<'a> {
    fn of(name: &'a str) -> Self {
        let (name, digest) = match name.split_once('@') {
            Some((name, digest)) => (name, Some(digest)),
            None => (name, None),
        };
        // A colon that is followed by a slash belongs to the registry's port, not to a tag.
        let (name, tag) = match name.rsplit_once(':') {
            Some((name, tag)) if !tag.contains('/') => (name, Some(tag)),
            _ => (name, None),
        };
        let of_hub = DOCKER_HUB.iter().find_map(|registry| name.strip_prefix(registry));
        let name = of_hub.unwrap_or(name);
        Self {
            repository: name.strip_prefix(OFFICIAL).unwrap_or(name),
            tag,
            digest,
        }
    }
}

/// Returns whether the recorded image `name` matches `wanted`. If `wanted` has no tag or no digest, any tag
/// or digest matches.
pub fn is_image(name: &str, wanted: &str) -> bool {
    let (name, wanted) = (ImageName::of(name), ImageName::of(wanted));
    let tag = match (name.tag, name.digest) {
        (None, None) => Some(DEFAULT_TAG),
        (tag, _) => tag,
    };
    name.repository == wanted.repository
        && (wanted.tag.is_none() || wanted.tag == tag)
        && (wanted.digest.is_none() || wanted.digest == name.digest)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_a_name_leaves_out_may_be_any() {
        let digest = format!("sha256:{}", "0".repeat(64));
        let (tagged, pinned) = (format!("nginx:1.27@{digest}"), format!("nginx@{digest}"));
        for (name, wanted, is) in [
            ("nginx:1.27", "nginx", true),
            ("nginx:1.27", "nginx:1.27", true),
            ("nginx:1.27", "nginx:1.26", false),
            ("nginx:1.27", "nginx:latest", false),
            ("nginx", "nginx:latest", true),
            (tagged.as_str(), "nginx", true),
            (tagged.as_str(), "nginx:1.27", true),
            (tagged.as_str(), pinned.as_str(), true),
            ("nginx:1.27", pinned.as_str(), false),
            (pinned.as_str(), "nginx:latest", false),
            ("nginx-exporter", "nginx", false),
            // The same image, as three engines call it.
            ("docker.io/library/nginx:1.27", "nginx", true),
            ("nginx:1.27", "docker.io/library/nginx:1.27", true),
            ("docker.io/grafana/loki:3", "grafana/loki", true),
            // Of another registry.
            ("localhost:5000/nginx:1.27", "nginx", false),
            ("localhost:5000/nginx:1.27", "localhost:5000/nginx", true),
            ("localhost:5000/nginx", "localhost:5000/nginx:latest", true),
            ("quay.io/library/nginx", "nginx", false),
            // An image that has no name is called by its digest.
            (digest.as_str(), digest.as_str(), true),
            (digest.as_str(), "nginx", false),
        ] {
            assert_eq!(is_image(name, wanted), is, "{name} for {wanted}");
        }
    }
}
