{{- if .Values.portal.enabled }}
{{- $this := list . "portal" }}
{{- $own := .Values.portal }}
apiVersion: apps/v1
kind: StatefulSet
metadata: {{- include "e2l.metadata" $this | nindent 2 }}
spec:
  # One file has the customers' details, the links and the unsent mail.
  replicas: 1
  serviceName: {{ .Release.Name }}-portal-metrics
  selector:
    matchLabels: {{- include "e2l.selector" $this | nindent 6 }}
  template:
    metadata:
      labels: {{- include "e2l.labels" $this | nindent 8 }}
    spec:
      {{- include "e2l.pod" $this | nindent 6 }}
      automountServiceAccountToken: false
      securityContext: {runAsNonRoot: true, runAsUser: 65532, runAsGroup: 65532, fsGroup: 65532, fsGroupChangePolicy: OnRootMismatch}
      containers:
        - name: portal
          args: [portal]
          {{- include "e2l.container" $this | nindent 10 }}
            - {name: E2L_PROFILE, value: /run/e2l/profile.toml}
            - {name: E2L_CUSTOMERS, value: /var/lib/e2l/customers.db}
            - {name: E2L_PORTAL_NAME, value: {{ required "portal.name is your company's name" $own.name | quote }}}
            - {name: E2L_PORTAL_URL, value: {{ required "portal.url is the address of your Ingress" $own.url | quote }}}
            - {name: E2L_PORTAL_LISTEN, value: "0.0.0.0:7800"}
            # The Service is a ClusterIP, for an Ingress with HTTPS.
            - {name: E2L_PORTAL_BEHIND_PROXY, value: "true"}
            - {name: E2L_PORTAL_METRICS_LISTEN, value: "0.0.0.0:9466"}
          envFrom: [{secretRef: {name: {{ quote $own.settingsSecret }}, optional: true}}]
          ports: [{name: http, containerPort: 7800}, {name: metrics, containerPort: 9466}]
          # /healthz fails while no peer answers, which a restart would not mend.
          startupProbe: {tcpSocket: {port: http}, periodSeconds: 2, failureThreshold: 150}
          livenessProbe: {tcpSocket: {port: http}, periodSeconds: 60}
          readinessProbe: {tcpSocket: {port: http}}
          volumeMounts:
            - {name: data, mountPath: /var/lib/e2l}
            - {name: finance, mountPath: /run/e2l, readOnly: true}
      volumes:
        - name: finance
          secret: {secretName: {{ quote $own.financeSecret }}, defaultMode: 288}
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
metadata: {{- include "e2l.metadata" $this | nindent 2 }}
spec:
  selector: {{- include "e2l.selector" $this | nindent 4 }}
  ports: [{name: http, port: 7800, targetPort: http}]
---
{{ include "e2l.metrics" $this }}
{{- end }}
