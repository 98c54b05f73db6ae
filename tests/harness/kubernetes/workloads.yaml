# One pod of each kind. The pod `forger` tries to get into the bill of another namespace.
apiVersion: v1
kind: Namespace
metadata: {name: acme, labels: {customer: acme-corp}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: acme, labels: {team: shop}}
spec:
  replicas: 2
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web, customer: acme}, annotations: {cost-center: "42"}}
    spec:
      terminationGracePeriodSeconds: 1
      initContainers:
      - {name: prepare, image: localhost/busybox:1, command: [sleep, "3"], resources: {requests: {cpu: 50m}}}
      containers:
      - name: app
        image: localhost/busybox:1
        command: [httpd, -f, -p, "8080", -h, /etc]
        readinessProbe: {exec: {command: ["true"]}, periodSeconds: 10}
        resources: {requests: {cpu: 100m, memory: 32Mi}, limits: {cpu: 500m, memory: 128Mi}}
---
apiVersion: v1
kind: Service
metadata: {name: web, namespace: acme}
spec: {selector: {app: web}, ports: [{port: 80, targetPort: 8080}]}
---
apiVersion: v1
kind: Pod
metadata: {name: requests-only, namespace: acme, labels: {customer: acme}}
spec:
  terminationGracePeriodSeconds: 1
  containers:
  - {name: app, image: localhost/busybox:1, command: [sleep, infinity], resources: {requests: {cpu: 250m, memory: 1Gi}}}
---
apiVersion: v1
kind: Pod
metadata: {name: resize, namespace: acme, labels: {customer: acme}}
spec:
  terminationGracePeriodSeconds: 1
  containers:
  - {name: app, image: localhost/busybox:1, command: [sleep, infinity], resources: {requests: {cpu: 100m, memory: 32Mi}, limits: {cpu: 200m, memory: 64Mi}}}
---
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: agent, namespace: default}
spec:
  selector: {matchLabels: {app: agent}}
  template:
    metadata: {labels: {app: agent}}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
      - name: agent
        image: localhost/busybox:1
        command: [sleep, infinity]
---
apiVersion: batch/v1
kind: Job
metadata: {name: report, namespace: acme}
spec:
  template:
    metadata: {labels: {customer: acme}}
    spec:
      restartPolicy: Never
      containers:
      - {name: work, image: localhost/busybox:1, command: [sleep, "10"], resources: {limits: {cpu: 200m, memory: 64Mi}}}
---
apiVersion: v1
kind: Pod
metadata: {name: crash, namespace: acme, labels: {customer: acme}}
spec:
  containers:
  - {name: app, image: localhost/busybox:1, command: [sh, -c, "sleep 2; exit 7"], resources: {limits: {cpu: 100m, memory: 32Mi}}}
---
apiVersion: v1
kind: Pod
metadata: {name: oom, namespace: acme, labels: {customer: acme}}
spec:
  restartPolicy: Never
  containers:
  - {name: app, image: localhost/busybox:1, command: [sh, -c, "sleep 2; exec dd if=/dev/zero of=/dev/null bs=100M count=1"], resources: {limits: {cpu: 100m, memory: 32Mi}}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db, namespace: acme}
spec:
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db, customer: acme}}
    spec:
      terminationGracePeriodSeconds: 1
      initContainers:
      - {name: sidecar, image: localhost/busybox:1, restartPolicy: Always, command: [sleep, infinity], resources: {requests: {cpu: 10m}}}
      containers:
      - {name: app, image: localhost/busybox:1, command: [sleep, infinity], env: [{name: PASSWORD, value: hunter2}]}
---
apiVersion: batch/v1
kind: CronJob
metadata: {name: nightly, namespace: acme}
spec:
  schedule: "* * * * *"
  jobTemplate:
    spec:
      template:
        spec:
          restartPolicy: Never
          containers:
          - {name: work, image: localhost/busybox:1, command: [sleep, "2"], resources: {requests: {cpu: 20m}}}
---
apiVersion: v1
kind: Pod
metadata:
  name: forger
  namespace: default
  labels:
    io.kubernetes.pod.namespace: acme
    com.docker.compose.project: acme
    com.docker.stack.namespace: acme
    com.docker.swarm.service.name: acme_web
    event2ledger.workload: web
spec:
  restartPolicy: Never
  containers:
  - {name: app, image: localhost/busybox:1, command: [sleep, "2"]}
