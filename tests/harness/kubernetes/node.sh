#!/usr/bin/env bash
# A real one-node Kubernetes for tests, as root, without a registry. Needs micromamba, jq, containerd, runc and cgroup v1.
#   node.sh tools | up | down | exec COMMAND...
# It lives in network, mount, host-name and process namespaces of its own, with no link to the outside, so
# ending its first process ends all of it. From outside its containerd is at $D/run/containerd/containerd.sock.
set -euo pipefail
SELF=$(realpath "$0")
T=${K8S_TOOLS:-${XDG_CACHE_HOME:-$HOME/.cache}/e2l-kubernetes} D=${K8S_DIR:-/var/tmp/e2l-kubernetes-node} IP=10.77.0.1
CGROUP=$(basename "$D")
export PATH=$T/env/bin:$PATH KUBECONFIG=$D/kubeconfig KUBECACHEDIR=$D/cache

within() { local i; for ((i = 0; i < $1 * 5; i++)); do "${@:2}" &>/dev/null && return; sleep .2; done; echo "timed out: ${*:2}; see $D/log" >&2; return 1; }
first() { pgrep -P "$(cat "$D/pid")"; }
enter() { nsenter -t "$(first)" -n -m -u -p --wdns="$PWD" "$@"; }
start() { "$@" >"$D/log/$1.log" 2>&1 & }

tools() { # checks the machine, and downloads Kubernetes from conda-forge; containerd, runc and iptables are the machine's
  [ "$(id -u)" = 0 ] || { echo "it needs root" >&2; exit 1; }
  [ -d /sys/fs/cgroup/cpuset ] || { echo "it needs cgroup v1" >&2; exit 1; }
  for program in micromamba jq containerd runc iptables; do
    command -v $program >/dev/null || { echo "it needs $program" >&2; exit 1; }
  done
  mkdir -p "$T"
  [ -x "$T/env/bin/kubelet" ] || micromamba create -qy -r "$T/mamba" -p "$T/env" -c conda-forge \
    kubernetes-server=1.34 kubernetes-client=1.34 etcd kubernetes-helm coredns
  [ -d "$T/deb" ] || (cd "$T" && apt-get -qq download busybox-static containernetworking-plugins &&
    for deb in *.deb; do dpkg -x "$deb" deb; done)
}

image() { # in the format of `docker save`, which can be imported in the same way
  local w; w=$(mktemp -d -p "$D")
  tar -C "$2" -cf "$w/layer.tar" .
  printf '%s\n' "${@:3}" | jq -Rn --arg id "sha256:$(sha256sum <"$w/layer.tar" | cut -c-64)" '{architecture: "amd64", os: "linux",
    config: {Entrypoint: [inputs], Env: ["PATH=/bin"]}, rootfs: {type: "layers", diff_ids: [$id]}}' >"$w/config.json"
  echo "[{\"Config\":\"config.json\",\"RepoTags\":[\"$1\"],\"Layers\":[\"layer.tar\"]}]" >"$w/manifest.json"
  tar -C "$w" -c manifest.json config.json layer.tar | enter ctr -n k8s.io images import - >/dev/null
  rm -r "$w"
}

node() { # the first process of the namespaces
  hostname node1
  mount --bind "$D/run" /run; mount --bind "$D/lib" /var/lib; mount --bind "$D/log" /var/log
  # The kubelet would set these for the whole machine: it is shown what it wants.
  for s in vm/overcommit_memory=1 kernel/panic=10 kernel/panic_on_oops=1; do
    f=$(mktemp -p /run); echo "${s#*=}" >"$f"; mount --bind "$f" "/proc/sys/${s%=*}"
  done
  mount --make-rshared /
  ip link set lo up; ip link add cni0 type bridge; ip addr add $IP/24 dev cni0; ip link set cni0 up
  ip route add 10.96.0.0/24 dev cni0
  start containerd --config "$D/containerd.toml"
  start etcd --data-dir /var/lib/etcd
  start kube-apiserver --etcd-servers=http://127.0.0.1:2379 --cert-dir="$D/pki" --advertise-address=$IP \
    --service-cluster-ip-range=10.96.0.0/24 --token-auth-file="$D/tokens" --authorization-mode=RBAC --allow-privileged \
    --service-account-issuer=test --service-account-key-file="$D/sa.key" --service-account-signing-key-file="$D/sa.key" \
    --kubelet-preferred-address-types=InternalIP
  within 120 kubectl get --raw /readyz
  start kube-controller-manager --kubeconfig="$KUBECONFIG" --leader-elect=false --secure-port=0 \
    --service-account-private-key-file="$D/sa.key" --root-ca-file="$D/pki/apiserver.crt" --flex-volume-plugin-dir=/var/lib/flex
  start kube-scheduler --kubeconfig="$KUBECONFIG" --leader-elect=false --secure-port=0
  start kubelet --kubeconfig="$KUBECONFIG" --config="$D/kubelet.yaml" --node-ip=$IP
  start kube-proxy --kubeconfig="$KUBECONFIG" --conntrack-max-per-core=0 --oom-score-adj=0
  start coredns -conf "$D/Corefile"
  wait
}

up() {
  [ ! -e "$D" ] || { echo "$D exists: run down first" >&2; exit 1; }
  tools
  mkdir -p "$D"/{run,lib,log,cni,busybox/bin}; chmod 700 "$D"
  for c in /sys/fs/cgroup/*/; do mkdir -p "$c$CGROUP"; done # cgroup v1
  for f in cpus mems; do cat /sys/fs/cgroup/cpuset/cpuset.$f >/sys/fs/cgroup/cpuset/$CGROUP/cpuset.$f; done
  openssl genrsa -out "$D/sa.key" 2048
  token=$(openssl rand -hex 16); echo "$token,admin,admin,system:masters" >"$D/tokens"
  (umask 77; cat >"$KUBECONFIG") <<END
{apiVersion: v1, kind: Config, current-context: c, contexts: [{name: c, context: {cluster: c, user: u}}],
 clusters: [{name: c, cluster: {server: "https://$IP:6443", certificate-authority: $D/pki/apiserver.crt}}],
 users: [{name: u, user: {token: "$token"}}]}
END
  cat >"$D/containerd.toml" <<END
version = 2
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "localhost/pause:1"
restrict_oom_score_adj = true # root lacks CAP_SYS_RESOURCE here
disable_hugetlb_controller = true
cni = { bin_dir = "$T/deb/usr/lib/cni", conf_dir = "$D/cni" }
END
  cat >"$D/cni/net.conflist" <<END
{"cniVersion": "1.0.0", "name": "pods", "plugins": [{"type": "bridge", "bridge": "cni0", "isDefaultGateway": true,
 "hairpinMode": true, "ipam": {"type": "host-local", "subnet": "${IP%.1}.0/24"}}]}
END
  printf '.:53 {\n bind %s\n kubernetes cluster.local {\n  kubeconfig %s c\n }\n}\n' $IP "$KUBECONFIG" >"$D/Corefile"
  cat >"$D/kubelet.yaml" <<END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
cgroupDriver: cgroupfs
cgroupRoot: /$CGROUP
failCgroupV1: false
failSwapOn: false
oomScoreAdj: 0
resolvConf: ""
clusterDNS: [$IP]
clusterDomain: cluster.local
volumePluginDir: /var/lib/flex
imageGCHighThresholdPercent: 100 # a collected image could not be pulled again
evictionHard: {memory.available: 100Mi}
authentication: {anonymous: {enabled: true}, webhook: {enabled: false}}
authorization: {mode: AlwaysAllow}
END
  setsid unshare --net --mount --uts --pid --fork --mount-proc --kill-child "$SELF" node </dev/null >"$D/log/node.log" 2>&1 &
  echo $! >"$D/pid"
  cp "$T/deb/bin/busybox" "$D/busybox/bin/"
  for a in $("$D/busybox/bin/busybox" --list); do [ "$a" = busybox ] || ln -s busybox "$D/busybox/bin/$a"; done
  within 60 test -S "$D/run/containerd/containerd.sock"
  image localhost/pause:1 "$D/busybox" sleep infinity
  image localhost/busybox:1 "$D/busybox" sh
  within 180 test -e "$D/log/kubelet.log"
  within 120 enter kubectl wait --for=condition=Ready node/node1 --timeout=1s
  within 120 enter kubectl get serviceaccount default
}

down() {
  if pid=$(first 2>/dev/null) && grep -qa "$SELF" "/proc/$pid/cmdline"; then kill -9 "$pid"; within 30 test ! -e "/proc/$pid"; fi
  for c in /sys/fs/cgroup/*/"$CGROUP"; do [ ! -d "$c" ] || within 10 find "$c" -depth -type d -delete; done
  rm -rf --one-file-system "$D"
}

case ${1:-} in
  tools | up | down | node) "$@" ;;
  exec) enter "${@:2}" ;;
  *) sed -n 2,5p "$SELF"; exit 2 ;;
esac
