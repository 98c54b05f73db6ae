//! A pod's limits and requests count once.

use super::{reporting_often, settle, wait_for};
use e2l_tests::{
    Background, CollectorProcess, KubernetesNode, PodmanEngine, TIMEOUT, TestEngine, binary, succeed,
    wait_until,
};
use serde_json::Value;
use std::time::Duration;

/// Returns the seconds in which any of some runs went on. They must overlap.
fn seconds(runs: &Value) -> f64 {
    let times = |field| {
        runs.as_array()
            .unwrap()
            .iter()
            .map(move |run| run[field].as_i64().unwrap())
    };
    (times("ended_nano").max().unwrap() - times("started_nano").min().unwrap()) as f64 / 1e9
}

fn assert_counts(usage: &Value, field: &str, truth: f64) {
    for field in [field.to_owned(), format!("{field}_most")] {
        let counted: f64 = usage[0][&field].as_str().unwrap().parse().unwrap();
        assert!(
            (counted / truth - 1.0).abs() < 0.01,
            "{field} is not {truth}: {usage}"
        );
    }
}

#[test]
#[ignore = "current engines"]
fn current_podman_counts_a_pod_once_and_for_its_project() {
    let Some(engine) = PodmanEngine::start("current_podman_counts_a_pod_once_and_for_its_project") else {
        return;
    };
    let podman = |line: &str| engine.podman(&Vec::from_iter(line.split(' ')));
    let run = |options: &str, seconds: u32| {
        podman(&format!(
            "run -d {options} {} /bin/sleep {seconds}",
            engine.image()
        ))
    };
    // The comparison finds this pod's infra container among the others.
    podman("pod create --network=none --name=idle");
    podman("pod start idle");
    for number in 0..3 {
        run(
            &format!("--network=none --name=blog-{number} --label=com.docker.compose.project=blog"),
            3600,
        );
    }
    let network = reporting_often(&[], "containers = [\"project=shop\", \"project=blog\"]");
    let _collector = CollectorProcess::of_source(&network, 1, &engine.source());
    wait_for(&network, "start", 3);
    podman(
        "pod create --network=none --name=shop --cpus=0.5 --memory=64m --label=com.docker.compose.project=shop",
    );
    run("--pod=shop --name=a", 10);
    run("--pod=shop --name=b", 4);
    wait_for(&network, "die", 2);
    podman("pod rm --force shop");
    settle(&network);

    for event in network.events("user") {
        assert!(
            !event.to_string().contains("-infra") && event["action"] != "gap",
            "{event}"
        );
    }
    assert_eq!(
        wait_for(&network, "heartbeat", 1).last().unwrap()["attributes"]["alarms"],
        Value::Null
    );
    let usage = |more: &[&str]| {
        network.json(
            "user",
            &[
                &["usage", "--since=1h", "--by=project", "--of=project=shop"],
                more,
            ]
            .concat(),
        )
    };
    let (sum, seconds) = (usage(&[]), seconds(&usage(&["--runs"])));
    assert_eq!(sum[0]["containers"], 2);
    assert_counts(&sum, "cpu_seconds", 0.5 * seconds);
    assert_counts(&sum, "memory_byte_seconds", f64::from(64 << 20) * seconds);
}

#[test]
#[ignore = "current engines"]
fn current_podman_counts_a_pod_once_across_a_restart_of_the_collector() {
    let Some(engine) =
        PodmanEngine::start("current_podman_counts_a_pod_once_across_a_restart_of_the_collector")
    else {
        return;
    };
    let podman = |line: &str| engine.podman(&Vec::from_iter(line.split(' ')));
    let run = |options: &str, seconds: u32| {
        podman(&format!(
            "run --pod=shop {options} {} /bin/sleep {seconds}",
            engine.image()
        ))
    };
    let network = reporting_often(&[], "");
    let collector = CollectorProcess::of_source(&network, 1, &engine.source());
    wait_for(&network, "inventory", 1);
    podman("pod create --network=none --name=shop --cpus=0.5 --label=com.docker.compose.project=shop");
    run("-d --name=main", 3600);
    wait_for(&network, "start", 1);
    collector.stop(&network);
    run("--name=job", 4);
    let _collector = CollectorProcess::of_source(&network, 1, &engine.source());
    wait_for(&network, "die", 1);
    settle(&network);
    podman("kill main");
    wait_for(&network, "die", 2);
    let usage =
        |more: &[&str]| network.json("user", &[&["usage", "--since=1h", "--by=project"], more].concat());
    assert_counts(&usage(&[]), "cpu_seconds", 0.5 * seconds(&usage(&["--runs"])));
}

const PODS: &str = r#"
{apiVersion: v1, kind: Pod, metadata: {name: shared}, spec: {restartPolicy: Never,
  resources: {requests: {cpu: 250m, memory: 64Mi}, limits: {cpu: 500m, memory: 128Mi}},
  containers: [{name: a, image: "localhost/busybox:1", command: [sleep, "12"]},
               {name: b, image: "localhost/busybox:1", command: [sleep, "6"]}]}}
---
{apiVersion: v1, kind: Pod, metadata: {name: debugged}, spec: {restartPolicy: Never,
  containers: [{name: a, image: "localhost/busybox:1", command: [sleep, "15"],
                resources: {requests: {cpu: 100m}, limits: {cpu: "1", memory: 64Mi}}}]}}
"#;

#[test]
#[ignore = "long"]
fn kubernetes_counts_a_pod_once_and_records_a_new_node_with_an_old_name() {
    let Some(node) =
        KubernetesNode::start("kubernetes_counts_a_pod_once_and_records_a_new_node_with_an_old_name")
    else {
        return;
    };
    let work = tempfile::tempdir_in("/var/tmp").unwrap();
    let shell = |script: &str| {
        let (programs, work) = (binary("e2l").with_file_name(""), work.path().display());
        let environment = format!(
            "PATH={}:$PATH XDG_CACHE_HOME={work} E2L_NETWORK={work}/acme E2L_TIMEOUT=1m",
            programs.display()
        );
        node.shell(&format!("cd {work}; export {environment}\n{script}"))
    };
    let run = |script: &str| succeed(&mut shell(script));
    let rows =
        |arguments: &str| serde_json::from_str::<Value>(&run(&format!("e2l {arguments} -o json"))).unwrap();
    run(&format!(
        "e2l network init acme --addresses {}:7051 --actors provider",
        KubernetesNode::ADDRESS
    ));
    let _peer = Background::start(&mut shell(
        "e2l-peer --config acme/actors/provider/peer/peer.toml",
    ));
    run("e2l network token create --uses 2 >token");
    let collector = |home: &str| {
        let script = format!(
            "mkdir {home}; cp token {home}; cd {home}
            NODE_NAME=$(kubectl get nodes -o 'jsonpath={{.items[0].metadata.name}}') E2L_COLLECTOR_HEARTBEAT_EVERY_S=1 e2l-collector --source kubernetes &
            echo $! >pid; wait"
        );
        let mut collector = Background::start(&mut shell(&script));
        collector.wait_for("ready");
        collector
    };
    let _old = collector("old");
    run("until e2l status collectors -o json | grep -q heartbeat; do sleep 0.2; done; kill $(cat old/pid)");
    let _new = collector("new");

    run(&format!(
        "kubectl apply -f - <<<'{PODS}'; kubectl wait --for=condition=Ready pod/debugged"
    ));
    std::thread::sleep(Duration::from_secs(2));
    run("kubectl debug debugged --image=localhost/busybox:1 --profile=general -- sleep 4");
    let usage = |pod: &str, more: &str| {
        rows(&format!(
            "usage --since 1h --by pod --of pod=default/{pod} {more}"
        ))
    };
    run("kubectl wait --timeout=1m '--for=jsonpath={.status.phase}=Succeeded' pod/shared pod/debugged");
    for (pod, limit, request) in [("shared", 0.5, 0.25), ("debugged", 1.0, 0.1)] {
        let sum = wait_until("the pod has ended", TIMEOUT, || {
            Some(usage(pod, "")).filter(|sum| sum[0]["open"] == 0)
        });
        assert_eq!(sum[0]["containers"], 2, "{sum}");
        let seconds = seconds(&usage(pod, "--runs"));
        assert_counts(&sum, "cpu_seconds", limit * seconds);
        assert_counts(&sum, "requested_cpu_seconds", request * seconds);
    }
    assert_eq!(rows("status collectors").as_array().unwrap().len(), 2);
}
