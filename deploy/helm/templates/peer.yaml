{{- if .Values.peer.enabled }}
{{- $this := list . "peer" }}
{{- $own := .Values.peer }}
apiVersion: apps/v1
kind: StatefulSet
metadata: {{- include "e2l.metadata" $this | nindent 2 }}
spec:
  # Two peers with one signing key would sign contradictions.
  replicas: 1
  serviceName: {{ .Release.Name }}-peer-metrics
  selector:
    matchLabels: {{- include "e2l.selector" $this | nindent 6 }}
  template:
    metadata:
      labels: {{- include "e2l.labels" $this | nindent 8 }}
    spec:
      {{- include "e2l.pod" $this | nindent 6 }}
      automountServiceAccountToken: false
      securityContext: {runAsNonRoot: true, runAsUser: 65532, runAsGroup: 65532, fsGroup: 65532, fsGroupChangePolicy: OnRootMismatch}
      # The signing key is only in the volume, not in a Secret. So a peer that has lost its volume cannot start again with that key.
      initContainers:
        - name: setup
          image: {{ quote $own.setupImage }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command:
            - sh
            - -c
            - |
              trap exit TERM
              [ -d peer ] || echo "waiting for the peer's files: see the chart's README"
              until [ -d peer ]; do sleep 1; done
          workingDir: /var/lib/e2l
          resources: {{ toJson $own.resources }}
          securityContext: {{ include "e2l.confined" . }}
          volumeMounts: [{name: data, mountPath: /var/lib/e2l}]
      containers:
        - name: peer
          {{- include "e2l.container" $this | nindent 10 }}
            - {name: E2L_PEER_CONFIG, value: /var/lib/e2l/peer/peer.toml}
            - {name: E2L_PEER_LISTEN, value: "0.0.0.0:7051"}
          ports: [{name: peer, containerPort: 7051}, {name: metrics, containerPort: 9464}]
          # /healthz fails while the other peers are away, and they must be able to reach this one then.
          startupProbe: {tcpSocket: {port: metrics}, periodSeconds: 2, failureThreshold: 1800}
          livenessProbe: {tcpSocket: {port: metrics}, periodSeconds: 60}
          readinessProbe: {tcpSocket: {port: metrics}}
          volumeMounts: [{name: data, mountPath: /var/lib/e2l}]
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with $own.storageClassName }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources: {requests: {storage: {{ $own.storage }}}}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "e2l.metadata" $this | nindent 2 }}
  annotations: {{ toJson $own.service.annotations }}
spec:
  type: {{ $own.service.type }}
  selector: {{- include "e2l.selector" $this | nindent 4 }}
  ports: [{name: peer, port: {{ $own.service.port }}, targetPort: peer}]
---
{{ include "e2l.metrics" $this }}
{{- end }}
