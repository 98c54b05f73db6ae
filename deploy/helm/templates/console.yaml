{{- if .Values.console.enabled }}
{{- $this := list . "console" }}
apiVersion: apps/v1
kind: Deployment
metadata: {{- include "e2l.metadata" $this | nindent 2 }}
spec:
  # Each console has an access key of its own.
  replicas: 1
  selector:
    matchLabels: {{- include "e2l.selector" $this | nindent 6 }}
  template:
    metadata:
      labels: {{- include "e2l.labels" $this | nindent 8 }}
    spec:
      {{- include "e2l.pod" $this | nindent 6 }}
      automountServiceAccountToken: false
      securityContext: {runAsNonRoot: true, runAsUser: 65532, runAsGroup: 65532, fsGroup: 65532}
      containers:
        - name: console
          args: [console, --profile, /run/e2l/profile.toml]
          {{- include "e2l.container" $this | nindent 10 }}
            - {name: XDG_CACHE_HOME, value: /var/lib/e2l}
            # The Service is a ClusterIP, for `kubectl port-forward` or an Ingress with HTTPS.
            - {name: E2L_CONSOLE_BEHIND_PROXY, value: "true"}
          ports: [{name: http, containerPort: 7700}]
          startupProbe: {tcpSocket: {port: http}, periodSeconds: 2, failureThreshold: 150}
          livenessProbe: {tcpSocket: {port: http}, periodSeconds: 60}
          readinessProbe: {tcpSocket: {port: http}}
          volumeMounts:
            - {name: cache, mountPath: /var/lib/e2l}
            - {name: client, mountPath: /run/e2l, readOnly: true}
      volumes:
        - {name: cache, emptyDir: {}}
        - name: client
          secret: {secretName: {{ quote .Values.console.clientSecret }}, defaultMode: 288}
---
apiVersion: v1
kind: Service
metadata: {{- include "e2l.metadata" $this | nindent 2 }}
spec:
  selector: {{- include "e2l.selector" $this | nindent 4 }}
  ports: [{name: http, port: 7700, targetPort: http}]
{{- end }}
