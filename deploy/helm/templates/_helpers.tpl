{{/* Each of these takes a list: the root context, and the component (collector, peer, console or portal). */}}

{{- define "e2l.selector" -}}
app.kubernetes.io/name: e2l-{{ last . }}
app.kubernetes.io/instance: {{ (first .).Release.Name }}
{{- end }}

{{- define "e2l.labels" -}}
{{ include "e2l.selector" . }}
app.kubernetes.io/part-of: event2ledger
app.kubernetes.io/version: {{ (first .).Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ (first .).Release.Service }}
{{- end }}

{{- define "e2l.metadata" -}}
name: {{ (first .).Release.Name }}-{{ last . }}
namespace: {{ (first .).Release.Namespace }}
labels: {{- include "e2l.labels" . | nindent 2 }}
{{- end }}

{{/* The fields of a pod's specification that all components have. */}}
{{- define "e2l.pod" -}}
{{- $own := get (first .).Values (last .) -}}
enableServiceLinks: false
nodeSelector: {{ toJson $own.nodeSelector }}
tolerations: {{ toJson $own.tolerations }}
priorityClassName: {{ quote $own.priorityClassName }}
{{- with (first .).Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- end }}

{{/* The fields of a container that all components have. The list `env` is last, so that more entries can follow. */}}
{{- define "e2l.container" -}}
{{- $root := first . }}
{{- $own := get $root.Values (last .) }}
{{- $program := has (last .) (list "console" "portal") | ternary "e2l" (print "e2l-" (last .)) -}}
image: {{ $root.Values.image.registry }}{{ $program }}:{{ default $root.Chart.AppVersion $root.Values.image.tag }}
imagePullPolicy: {{ $root.Values.image.pullPolicy }}
resources: {{ toJson $own.resources }}
securityContext: {{ include "e2l.confined" . }}
terminationMessagePolicy: FallbackToLogsOnError
env:
  {{- range $name, $value := $own.env }}
  - {name: {{ quote $name }}, value: {{ kindIs "string" $value | ternary $value (toJson $value) | quote }}}
  {{- end }}
{{- end }}

{{- define "e2l.confined" -}}
{allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}, seccompProfile: {type: RuntimeDefault}}
{{- end }}

{{/* A headless Service for the metrics of a component's pods, healthy or not. */}}
{{- define "e2l.metrics" -}}
apiVersion: v1
kind: Service
metadata:
  name: {{ (first .).Release.Name }}-{{ last . }}-metrics
  namespace: {{ (first .).Release.Namespace }}
  labels: {{- include "e2l.labels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "e2l.selector" . | nindent 4 }}
  ports: [{name: metrics, port: {{ get (dict "peer" 9464 "collector" 9465 "portal" 9466) (last .) }}, targetPort: metrics}]
{{- end }}
