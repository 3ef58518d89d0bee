{{- define "watershed.image" -}}
{{ required "set image to the one in your registry, such as registry.example.org/watershed:v1.2.0" .Values.image }}
{{- end }}

{{/* What the pods of nodes and mirrors share. */}}
{{- define "watershed.pod" -}}
serviceAccountName: watershed
enableServiceLinks: false # their variables would begin with WATERSHED_ as well
securityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
{{- range $name, $value := pick .Values "imagePullSecrets" "nodeSelector" "tolerations" "priorityClassName" }}
{{- if $value }}
{{ $name }}: {{ toJson $value }}
{{- end }}
{{- end }}
{{- end }}

{{/* What their containers share. */}}
{{- define "watershed.container" -}}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- with .Values.envFrom }}
envFrom: {{ toJson . }}
{{- end }}
{{- end }}

{{/* The number of pods, or nothing if that is up to the autoscaler. Kubernetes would delete pods with their replicas, so it is
lowered only past those that are not ready, as a removed node is. */}}
{{- define "watershed.replicas" -}}
{{- $running := lookup "apps/v1" "StatefulSet" .Release.Namespace "watershed" | dig "spec" "replicas" 0 | int }}
{{- if not .Values.autoscaling.enabled }}
  {{- range $i := untilStep (int .Values.replicas) $running 1 }}
    {{- $pod := printf "watershed-%d" $i }}
    {{- range lookup "v1" "Pod" $.Release.Namespace $pod | dig "status" "conditions" list }}
      {{- if and (eq .type "Ready") (eq .status "True") }}
        {{- fail (printf "%s still serves: run `watershed node remove %s --wait` before you lower replicas" $pod $pod) }}
      {{- end }}
    {{- end }}
  {{- end }}
  {{- .Values.replicas }}
{{- else if $running }}
  {{- $running }}
{{- end }}
{{- end }}
