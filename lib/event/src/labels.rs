//! Which labels are recorded, and what they say about where a container belongs (docs/spec/event.md,
//! "Labels").

/// Prefix of the collector's own attributes. Neither a label nor the collector component can set them.
pub const RESERVED: &str = "event2ledger.";
/// Longest key of a recorded label, bytes.
pub const MAX_KEY: usize = 128;
/// Longest value of a recorded attribute, bytes.
pub const MAX_VALUE: usize = 512;
/// Action of the inferred event that records a container's labels again, as after the actors have changed the
/// recorded label keys.
pub const RELABEL_ACTION: &str = "labels";

/// Label that files a container under another owner than its project, in networks that record it.
pub const OWNER: &str = "e2l.owner";

/// Label with the name of a Compose project.
pub const COMPOSE_PROJECT: &str = "com.docker.compose.project";
/// Label with the name of a Compose service.
pub const COMPOSE_SERVICE: &str = "com.docker.compose.service";
/// Label with the name of a Swarm stack.
pub const STACK: &str = "com.docker.stack.namespace";
/// Label with the name of a Swarm service. Within a stack, that name has the form `<stack>_<service>`.
pub const SWARM_SERVICE: &str = "com.docker.swarm.service.name";
/// Label with the id of a Swarm service.
pub const SWARM_SERVICE_ID: &str = "com.docker.swarm.service.id";
/// Label with the id of a Swarm task.
pub const SWARM_TASK_ID: &str = "com.docker.swarm.task.id";
/// Label with the id of a Swarm node.
pub const SWARM_NODE_ID: &str = "com.docker.swarm.node.id";

/// Label with the Kubernetes namespace of a container's pod.
pub const NAMESPACE: &str = "io.kubernetes.pod.namespace";
/// Label with the name of a container's pod.
pub const POD: &str = "io.kubernetes.pod.name";
/// Label with the UID of a container's pod.
pub const POD_UID: &str = "io.kubernetes.pod.uid";
/// Label with a container's name within its pod.
pub const POD_CONTAINER: &str = "io.kubernetes.container.name";
/// Attribute with the workload that controls a container's pod, as `KIND/NAME`: `Deployment/web`. A pod
/// without a controller is `Pod/NAME`.
pub const WORKLOAD: &str = "event2ledger.workload";

/// The attributes from which a [`Placement`] is derived.
pub const PLACEMENT: [&str; 7] = [
    COMPOSE_PROJECT,
    COMPOSE_SERVICE,
    STACK,
    SWARM_SERVICE,
    NAMESPACE,
    POD,
    WORKLOAD,
];

/// Labels of Compose, Swarm and Kubernetes that every network records, besides those in [`PLACEMENT`].
const ORCHESTRATORS: [&str; 8] = [
    "com.docker.compose.container-number",
    "com.docker.compose.oneoff",
    SWARM_NODE_ID,
    SWARM_SERVICE_ID,
    SWARM_TASK_ID,
    "com.docker.swarm.task.name",
    POD_CONTAINER,
    POD_UID,
];

/// Attributes that container engines put beside a container's labels.
const ENGINE_ATTRIBUTES: [&str; 12] = [
    "name",
    "image",
    "containerExitCode",
    "execDuration",
    "execID",
    "exitCode",
    "namespace",
    "oldName",
    "pid",
    "podId",
    "runtime",
    "signal",
];

/// Whether an attribute is a label, and not the container engine's or the collector's own.
pub fn is_label(name: &str) -> bool {
    !ENGINE_ATTRIBUTES.contains(&name) && !name.starts_with(RESERVED)
}

/// Whether every network records this attribute, whatever its actors have agreed on.
pub fn is_always_recorded(name: &str) -> bool {
    !is_label(name) || PLACEMENT.contains(&name) || ORCHESTRATORS.contains(&name)
}

/// Whether an attribute matches the network's list of recorded labels. An entry is an exact key, or a prefix
/// followed by `*`. A prefix matches only [labels](is_label), not other attributes.
pub fn is_agreed<'a>(list: impl IntoIterator<Item = &'a String>, name: &str) -> bool {
    list.into_iter().any(|entry| match entry.strip_suffix('*') {
        Some(prefix) => name.starts_with(prefix) && name.len() <= MAX_KEY && is_label(name),
        None => entry == name,
    })
}

/// Whether `text` refers to the container called `name`. A Kubernetes container is named
/// `NAMESPACE/POD/CONTAINER`, and also matches `POD`, `NAMESPACE/POD` and `POD/CONTAINER`.
pub fn answers_to(name: &str, text: &str) -> bool {
    let of_pod = || {
        let ((_, in_namespace), (qualified_pod, _)) = (name.split_once('/')?, name.rsplit_once('/')?);
        let (pod, _) = in_namespace.split_once('/')?;
        Some([pod, qualified_pod, in_namespace])
    };
    name == text || of_pod().is_some_and(|names| names.contains(&text))
}

/// The project and the service that a container belongs to.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Placement<'a> {
    /// The container's Swarm stack, Compose project or Kubernetes namespace.
    pub project: Option<&'a str>,
    /// The container's Swarm or Compose service, or its Kubernetes workload, without the project: `db`.
    pub service: Option<&'a str>,
    /// The full name of the container's Swarm service: `shop_db`.
    pub swarm_service: Option<&'a str>,
    /// The container's Kubernetes pod.
    pub pod: Option<&'a str>,
}

impl<'a> Placement<'a> {
    /// Derives the placement from a container's attributes. Swarm labels take precedence over Kubernetes
    /// labels, and those over Compose labels.
    pub fn of(label: impl Fn(&str) -> Option<&'a str>) -> Self {
        let label = |key| label(key).filter(|value| !value.is_empty());
        let Some(name) = label(SWARM_SERVICE) else {
            let pod = label(POD);
            let (project, service) = match pod {
                Some(_) => (
                    label(NAMESPACE),
                    label(WORKLOAD).and_then(|text| Some(text.split_once('/')?.1)),
                ),
                None => (label(COMPOSE_PROJECT), label(COMPOSE_SERVICE)),
            };
            return Self {
                project,
                service,
                swarm_service: None,
                pod,
            };
        };
        let project = label(STACK);
        let short = project.and_then(|stack| name.strip_prefix(stack)?.strip_prefix('_'));
        Self {
            project,
            service: short.filter(|short| !short.is_empty()).or(Some(name)),
            swarm_service: Some(name),
            pod: None,
        }
    }

    /// The service's name with its project, such as `shop/db`. Two projects may both have a `db`.
    pub fn qualified_service(self) -> Option<String> {
        self.service.map(|service| self.qualified(service))
    }

    /// The pod's name with its namespace, such as `shop/db-0`.
    pub fn qualified_pod(self) -> Option<String> {
        self.pod.map(|pod| self.qualified(pod))
    }

    fn qualified(self, name: &str) -> String {
        self.project
            .map_or_else(|| name.to_owned(), |project| format!("{project}/{name}"))
    }

    /// Whether the container belongs to the pod `name`. `shop/db-0` names a pod in one namespace; `db-0`
    /// matches in any namespace.
    pub fn is_pod(self, name: &str) -> bool {
        match name.rsplit_once('/') {
            Some((namespace, pod)) => (self.project, self.pod) == (Some(namespace), Some(pod)),
            None => self.pod == Some(name),
        }
    }

    /// Whether the container belongs to the service `name`. `shop/db` names a service in one project, `db`
    /// matches in any project, and `shop_db` is a Swarm service's full name.
    pub fn is_service(self, name: &str) -> bool {
        match name.rsplit_once('/') {
            Some((project, service)) => (self.project, self.service) == (Some(project), Some(service)),
            None => self.service == Some(name) || self.swarm_service == Some(name),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn placed(labels: &[(&str, &'static str)]) -> Placement<'static> {
        Placement::of(|key| {
            labels
                .iter()
                .find(|(name, _)| *name == key)
                .map(|(_, value)| *value)
        })
    }

    #[test]
    fn a_compose_service_is_a_service_of_its_project() {
        let db = placed(&[(COMPOSE_PROJECT, "shop"), (COMPOSE_SERVICE, "db")]);
        assert_eq!(db.qualified_service().unwrap(), "shop/db");
        assert!(db.is_service("db") && db.is_service("shop/db"));
        assert!(!db.is_service("blog/db") && !db.is_service("shop_db"));
    }

    #[test]
    fn a_swarm_task_belongs_to_its_stack_and_not_to_a_compose_project() {
        let built_by = [(COMPOSE_PROJECT, "alpha"), (COMPOSE_SERVICE, "app")];
        let task = placed(&[
            built_by[0],
            built_by[1],
            (STACK, "beta"),
            (SWARM_SERVICE, "beta_web"),
        ]);
        assert_eq!(task.qualified_service().unwrap(), "beta/web");
        assert!(
            ["web", "beta/web", "beta_web"]
                .iter()
                .all(|name| task.is_service(name))
        );
        assert!(!task.is_service("app"));
        let alone = placed(&[built_by[0], built_by[1], (SWARM_SERVICE, "web")]);
        assert_eq!(
            (alone.project, alone.qualified_service().unwrap()),
            (None, "web".to_owned())
        );
    }

    #[test]
    fn a_namespace_is_a_project_and_a_workload_a_service() {
        let web = placed(&[
            (NAMESPACE, "acme"),
            (POD, "web-1"),
            (WORKLOAD, "Deployment/web"),
            (COMPOSE_PROJECT, "other"),
        ]);
        assert_eq!(web.qualified_service().unwrap(), "acme/web");
        assert!(web.is_pod("web-1") && web.is_pod("acme/web-1") && !web.is_pod("other/web-1"));
        let answers = |text| answers_to("acme/web-1/app", text);
        assert!(["web-1", "acme/web-1", "web-1/app", "acme/web-1/app"].map(answers) == [true; 4]);
        assert!(!answers("acme") && !answers("app") && !answers_to("a/b", "a"));
    }

    #[test]
    fn a_list_has_keys_and_prefixes() {
        let list = ["customer".to_owned(), "com.example.*".to_owned()];
        assert!(is_agreed(&list, "customer") && is_agreed(&list, "com.example.team"));
        assert!(!is_agreed(&list, "customer.email") && !is_agreed(&list, "com.examples"));
        assert!(!is_agreed(&["*".to_owned()], "exitCode"));
    }
}
