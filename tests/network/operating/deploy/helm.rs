//! `deploy/helm`, on a real Kubernetes node. The truth is what its API server says.

use super::{Artefacts, FOLLOWING, SCREEN};
use e2l_tests::{Background, KubernetesNode, repository, succeed, wait_until};
use serde_json::Value;
use std::collections::BTreeMap;
use std::process::Command;
use std::time::Duration;

const TEST: &str = "the_chart_records_what_the_api_server_says";
const TIMEOUT: Duration = Duration::from_secs(120);
const ADDRESS: &str = KubernetesNode::ADDRESS;

/// The chart's README has these scripts, in this order.
#[derive(Clone, Copy)]
enum Script {
    Collectors,
    OneCustomer,
    Peer,
    Console,
    Portal,
}

impl Script {
    fn text(self) -> String {
        let page = std::fs::read_to_string(repository().join("deploy/helm/README.md")).unwrap();
        let text = page
            .split("```")
            .nth(2 * self as usize + 1)
            .unwrap()
            .strip_prefix("sh\n")
            .unwrap();
        assert!(
            text.lines().count() <= SCREEN.0 && text.lines().all(|line| line.len() <= SCREEN.1),
            "{text}"
        );
        text.replace(
            "e2l events --follow",
            &format!("echo {FOLLOWING}; e2l events --follow"),
        )
    }
}

struct Cluster {
    node: KubernetesNode,
    fixture: Artefacts,
}

impl Cluster {
    fn shell(&self, script: &str) -> Command {
        let work = self.fixture.work.path().display();
        let environment =
            format!("PATH={work}/bin:$PATH XDG_CACHE_HOME={work} E2L_NETWORK=acme E2L_TIMEOUT=1m");
        self.node
            .shell(&format!("cd {work}; export {environment}\n{script}"))
    }

    fn run(&self, script: &str) -> String {
        succeed(&mut self.shell(script))
    }

    fn rows(&self, arguments: &str) -> Vec<Value> {
        serde_json::from_str(&self.run(&format!("e2l {arguments} -o json"))).unwrap()
    }

    /// Waits until a script succeeds.
    fn wait_for(&self, script: &str) {
        wait_until(script, TIMEOUT, || {
            self.shell(script)
                .output()
                .unwrap()
                .status
                .success()
                .then_some(())
        });
    }

    /// Runs a pod that requests 0.3 CPUs.
    fn run_pod(&self, namespace: &str, name: &str, seconds: u32) {
        let resources = r#"[{"op": "add", "path": "/spec/containers/0/resources", "value": {"requests": {"cpu": "300m"}}}]"#;
        self.run(&format!(
            "kubectl -n {namespace} run {name} --image localhost/busybox:1 --restart Never -l customer=acme \
             --override-type json --overrides '{resources}' --command sleep {seconds}"
        ));
    }

    /// Two networks. The provider's peer of `acme` runs in the cluster, and the others beside it.
    fn found_networks(&self) -> [Background; 3] {
        let (dist, images) = (self.fixture.dist.display(), self.fixture.images());
        self.run(&format!(
            "ln -s {dist}/helm .; tar --strip-components=1 -xf {dist}/*-linux-*.tar.gz
            gunzip -c {images} | ctr -n k8s.io images import -
            ctr -n k8s.io images tag localhost/busybox:1 docker.io/library/busybox:1.37
            e2l network init acme --label customer --addresses {ADDRESS}:7051,{ADDRESS}:7052,{ADDRESS}:7053 --actors provider,developer,user
            e2l network init shop --addresses {ADDRESS}:7054 --actors provider"
        ));
        let peers = [
            "acme/actors/developer",
            "acme/actors/user",
            "shop/actors/provider",
        ];
        let peers = peers.map(|home| {
            Background::start(&mut self.shell(&format!("e2l-peer --config {home}/peer/peer.toml")))
        });
        // This cluster has no provisioner of volumes or load balancers.
        self.run(
            "for size in 20 100; do install -d -o 65532 /var/lib/volume-$size
             kubectl apply -f - <<<\"{apiVersion: v1, kind: PersistentVolume, metadata: {name: of-$size}, \
             spec: {capacity: {storage: ${size}Gi}, accessModes: [ReadWriteOnce], hostPath: {path: /var/lib/volume-$size}}}\"; done",
        );
        self.run("kubectl create namespace peers; kubectl label namespace peers pod-security.kubernetes.io/enforce=restricted");
        self.run(&Script::Peer.text());
        self.run(&format!(r#"kubectl -n peers patch service provider-peer -p '{{"spec": {{"externalIPs": ["{ADDRESS}"]}}}}'"#));
        peers
    }

    fn upgrade(&self, values: &str) {
        self.run(&format!(
            "helm upgrade e2l ./helm -n e2l --reuse-values {values}; kubectl -n e2l rollout status daemonset e2l-collector"
        ));
    }
}

/// What the API server has said of a pod's container.
#[derive(Debug, Default)]
struct Truth {
    /// By the second of its start: the second of its end, and its exit code.
    runs: BTreeMap<i64, Option<(i64, i64)>>,
    restarts: u64,
    /// Each of its requests and limits, in the order in which they took effect.
    resources: Vec<Value>,
}

/// Reads `kubectl get pods --watch -o json`. The keys are the containers' names on the ledger.
fn truths(watched: &str) -> BTreeMap<String, Truth> {
    let second = |time: &Value| {
        time.as_str()
            .unwrap()
            .parse::<jiff::Timestamp>()
            .unwrap()
            .as_second()
    };
    let mut all = BTreeMap::<String, Truth>::new();
    for pod in serde_json::Deserializer::from_str(watched)
        .into_iter::<Value>()
        .map_while(Result::ok)
    {
        let [namespace, name] = ["namespace", "name"].map(|key| pod["metadata"][key].as_str().unwrap());
        let statuses =
            ["initContainerStatuses", "containerStatuses"].map(|key| pod["status"][key].as_array());
        for status in statuses
            .into_iter()
            .flatten()
            .flatten()
            .filter(|status| status["containerID"].is_string())
        {
            let truth = all
                .entry(format!("{namespace}/{name}/{}", status["name"].as_str().unwrap()))
                .or_default();
            truth.restarts = truth.restarts.max(status["restartCount"].as_u64().unwrap());
            truth.resources.push(status["resources"].clone());
            truth.resources.dedup();
            let running = &status["state"]["running"]["startedAt"];
            running
                .is_string()
                .then(|| truth.runs.entry(second(running)).or_default());
            for ended in ["state", "lastState"].map(|key| &status[key]["terminated"]) {
                if ended["startedAt"].is_string() {
                    let end = (second(&ended["finishedAt"]), ended["exitCode"].as_i64().unwrap());
                    truth.runs.insert(second(&ended["startedAt"]), Some(end));
                }
            }
        }
    }
    all
}

fn number(row: &Value, field: &str) -> f64 {
    row[field].as_str().unwrap().parse().unwrap()
}

/// Compares one container's runs and usage with the truth.
fn check(name: &str, truth: &Truth, runs: &[&Value], usage: &Value) {
    let context = format!("{name}: {truth:?}\n{runs:?}\n{usage}");
    let (least, most) = (number(usage, "run_seconds"), number(usage, "run_seconds_most"));
    for run in runs {
        // A time that only the API server knew is dated at the end of its second.
        let [start, end] =
            ["started_nano", "ended_nano"].map(|field| (run[field].as_i64().unwrap() - 1) / 1_000_000_000);
        let ended = truth.runs.get(&start).unwrap_or_else(|| panic!("{context}"));
        let Some((true_end, exit_code)) = *ended else {
            continue;
        };
        let is_right = match run["end"].as_str() {
            // Kubernetes forgets the end of a run that is followed by others during an outage.
            Some("unknown") => name.contains("crash") && most - least >= (true_end - end - 1) as f64,
            _ => end == true_end && run["exit_code"] == exit_code,
        };
        assert!(is_right, "{context}");
    }
    assert_eq!(usage["restarts"], truth.restarts, "{context}");
    // Only of a crash loop has Kubernetes forgotten runs. Each takes two seconds.
    let hidden = truth.runs.len() - runs.len();
    assert!(
        hidden == 0 || name.contains("crash") && most >= least + 2.0 * hidden as f64,
        "{context}"
    );
    assert!(least == most || name.contains("crash"), "{context}");
    for (field, kind, key) in [
        ("cpu_seconds", "limits", "cpu"),
        ("memory_byte_seconds", "limits", "memory"),
        ("requested_cpu_seconds", "requests", "cpu"),
        ("requested_memory_byte_seconds", "requests", "memory"),
    ] {
        let amounts = Vec::from_iter(
            truth
                .resources
                .iter()
                .map(|resources| amount(&resources[kind][key])),
        );
        let (average, first, last) = (
            number(usage, field) / least,
            amounts[0],
            amounts[amounts.len() - 1],
        );
        let is_right = match (first, kind) {
            // containerd can report the start of a short run after its end.
            _ if least == 0.0 => number(usage, field) == 0.0,
            (0.0, "limits") => average >= 1.0,
            _ if first == last => (average - first).abs() <= first * 1e-9,
            _ => first < average && average < last,
        };
        assert!(is_right, "{field} of {context}");
    }
}

/// A quantity of the test's workloads, in CPUs or bytes; 0 for none.
fn amount(quantity: &Value) -> f64 {
    let units = [("m", 1e-3), ("Mi", 1_048_576.0), ("Gi", 1_073_741_824.0)];
    let of = |(suffix, unit): (&str, f64)| {
        Some(quantity.as_str()?.strip_suffix(suffix)?.parse::<f64>().ok()? * unit)
    };
    units.into_iter().find_map(of).unwrap_or(0.0)
}

/// Pods of each kind, a resize, a rolling update, an upgrade, and an outage of the collector and one of its rights.
fn run_workloads(cluster: &Cluster) {
    let workloads = repository().join("tests/harness/kubernetes/workloads.yaml");
    cluster.run(&format!(
        r#"kubectl apply -f {}
        kubectl -n acme wait --for condition=Ready pod/resize
        kubectl -n acme rollout status deployment web
        kubectl -n acme patch pod resize --subresource resize -p \
            '{{"spec": {{"containers": [{{"name": "app", "resources": {{"requests": {{"cpu": "150m"}}, "limits": {{"cpu": "300m"}}}}}}]}}}}'
        kubectl -n acme set env deployment/web VERSION=2
        kubectl -n acme rollout status deployment web"#,
        workloads.display()
    ));
    // Kubernetes forgets the end of a pod that is removed while the collector restarts.
    cluster.wait_for("[ $(kubectl -n acme get pods -l app=web -o name | wc -l) = 2 ]");
    cluster.upgrade("--set collector.env.E2L_COLLECTOR_HEARTBEAT_EVERY_S=2");

    // This pod runs when the collector stops, and begins its crash loop during the outage.
    cluster.run(
        "kubectl -n acme run crash-later --image localhost/busybox:1 --command -- \
            sh -c 'until [ -e /dev/shm/crash ]; do sleep 0.1; done; sleep 2; exit 3'",
    );
    cluster.wait_for("e2l history crash-later | grep start");
    cluster.upgrade("--set collector.nodeSelector.away=always");
    cluster.wait_for("! kubectl -n e2l get pods | grep e2l-collector");
    cluster.run("kubectl -n acme exec crash-later -- touch /dev/shm/crash");
    cluster.run_pod("acme", "unseen", 4);
    cluster.run("kubectl -n acme run crash-unseen --image localhost/busybox:1 --command -- sh -c 'sleep 2; exit 3'; sleep 30");
    cluster
        .run("kubectl label node node1 away=always; kubectl -n e2l rollout status daemonset e2l-collector");
    cluster.wait_for("e2l history unseen");

    cluster.run(
        "kubectl delete clusterrolebinding e2l:e2l:e2l; kubectl -n e2l delete pod -l app.kubernetes.io/name=e2l-collector",
    );
    cluster.wait_for("e2l status collectors | grep degraded");
    cluster.run_pod("acme", "unnamed", 2);
    cluster.wait_for("e2l history unnamed -o json | grep event2ledger.missing");
    cluster.upgrade("");
    cluster.wait_for("e2l usage --of workload=unnamed");
    cluster.wait_for("e2l usage --of workload=acme/nightly");
}

#[test]
#[ignore = "long"]
fn the_chart_records_what_the_api_server_says() {
    let Some(node) = KubernetesNode::start(TEST) else {
        return;
    };
    let Some(fixture) = Artefacts::start(TEST) else {
        return;
    };
    let cluster = Cluster { node, fixture };
    let _peers = cluster.found_networks();
    let mut screen = Background::start(&mut cluster.shell(&Script::Collectors.text()));
    screen.wait_for(FOLLOWING);
    cluster.run_pod("default", "first", 0);
    screen.wait_for("default/first/first");
    assert!(
        cluster
            .run("e2l status collectors")
            .contains("provider/collector/node1 ")
    );
    assert!(cluster.run(&Script::Console.text()).contains(":7700/#key="));
    assert!(cluster.run(&Script::Portal.text()).contains("e2l_key_"));
    cluster.wait_for("kubectl -n e2l logs e2l-portal-0 | grep 'a backup is taken'");
    cluster.run(&format!(
        "export E2L_NETWORK=shop; kubectl create namespace shop\n{}",
        Script::OneCustomer.text()
    ));
    cluster.run_pod("shop", "till", 1);
    cluster.run(
        "may() { kubectl auth can-i --as system:serviceaccount:e2l:$@; }
        may e2l-collector watch pods -A; may shop-collector watch pods -n shop
        if may shop-collector list pods -n default || may e2l-collector get secrets || may e2l-collector delete pods; then exit 1; fi
        kubectl -n e2l exec daemonset/e2l-collector -- e2l-collector doctor
        helm lint helm --set peer.enabled=true,console.enabled=true,serviceMonitor.enabled=true
        if helm template helm --set collector.namespace=shop; then exit 1; fi",
    );

    let watch = Background::start(&mut cluster.shell("kubectl get pods -A --watch -o json"));
    run_workloads(&cluster);
    cluster.run("kubectl delete daemonset agent --cascade=foreground; kubectl delete namespace acme");
    cluster.wait_for("! e2l usage --of namespace=acme --runs -o csv | grep ,open,");

    let (runs, usage) = (cluster.rows("usage --runs"), cluster.rows("usage --by container"));
    let is_workload = |name: &str| name.starts_with("acme/") || name.starts_with("default/");
    let mut truths = truths(&watch.output());
    truths.retain(|name, truth| is_workload(name) && !truth.runs.is_empty());
    let mut names = Vec::from_iter(
        usage
            .iter()
            .map(|line| line["group"].as_str().unwrap())
            .filter(|name| is_workload(name)),
    );
    names.sort_unstable();
    assert_eq!(names, Vec::from_iter(truths.keys()));
    for (name, truth) in &truths {
        let runs = Vec::from_iter(runs.iter().filter(|run| run["name"] == **name));
        check(
            name,
            truth,
            &runs,
            usage.iter().find(|line| line["group"] == **name).unwrap(),
        );
    }
    let workloads =
        cluster.run("e2l usage --runs -o json | jq -r '.[] | .project + \" \" + .workload' | sort -u");
    for workload in [
        "acme Deployment/web",
        "acme StatefulSet/db",
        "acme Job/report",
        "acme CronJob/nightly",
        "default DaemonSet/agent",
        "default Pod/forger",
    ] {
        assert!(workloads.lines().any(|line| line == workload), "{workloads}");
    }
    let [acme] = &cluster.rows("usage --of namespace=acme")[..] else {
        panic!("not one namespace")
    };
    assert_eq!(
        (&acme["out_of_memory"], &acme["group"]),
        (&1.into(), &"acme".into())
    );
    assert_eq!(cluster.rows("usage --by node")[0]["group"], "node1");
    assert!(
        cluster.run("e2l history crash").contains("restart 1")
            && cluster.run("e2l history acme/web").contains("Deployment web")
    );
    let of_default = cluster.run("e2l events --namespace default");
    assert!(of_default.contains("default/forger/app") && !of_default.contains("acme/"));
    let ledger = cluster.run("e2l events --limit 100000 -o json");
    assert!(
        !ledger.contains("hunter2")
            && !ledger.contains("cost-center")
            && ledger.contains("event2ledger.probes")
    );
    let of_shop = cluster.run("E2L_NETWORK=shop e2l events --limit 100000 -o json");
    assert!(of_shop.contains("shop/till/till") && !of_shop.contains("acme") && !of_shop.contains("default/"));

    let tariff = repository().join("docs/tutorials/tariffs/kubernetes.toml");
    cluster.run(&format!(
        "if sed s/namespace=acme/pod=db-0/ {0} >any.toml && e2l tariff propose any.toml; then exit 1; fi
        e2l tariff propose {0}; e2l tariff agree provider/cluster --actor user; sleep 5",
        tariff.display()
    ));
    let statement = cluster.run("e2l statement issue provider/cluster --out bill.html >&2; e2l verify bill.html >&2; e2l statement show provider/cluster/1 -o json");
    let quantity =
        serde_json::from_str::<Value>(&statement).unwrap()["statement"]["lines"][0]["quantity"].clone();
    let (above, below) = quantity
        .as_str()
        .unwrap()
        .split_once('/')
        .unwrap_or((quantity.as_str().unwrap(), "1"));
    let billed = above.parse::<f64>().unwrap() / below.parse::<f64>().unwrap();
    assert!(
        (billed * 3600.0 - number(acme, "requested_cpu_seconds")).abs() < 1e-6,
        "{statement}\n{acme}"
    );
}
