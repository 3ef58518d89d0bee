{{- define "watershed.image" -}}
{{ required "set image to the one in your registry, such as registry.example.org/watershed:v0.7.0" .Values.image }}
{{- end }}

{{/* What the pods of nodes, mirrors and the controller share. */}}
{{- define "watershed.pod" -}}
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

{{/* What their containers share. Its argument may have envFrom. */}}
{{- define "watershed.container" -}}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- with .envFrom }}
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

{{/* Not empty if there is a controller. An upgrade with --reuse-values lacks the defaults that its first chart did not have. */}}
{{- define "watershed.controlled" -}}
{{ if dig "enabled" true (.Values.controller | default dict) }}true{{ end }}
{{- end }}

{{/* By this hash the controller knows the StatefulSet of its own release. */}}
{{- define "watershed.values" -}}
{{ list .Chart.Version (omit .Values "secrets") (include "watershed.secrets" .) | toJson | sha256sum | trunc 16 }}
{{- end }}

{{/* The version of the files in watershed-secrets, or nothing if they are not the chart's. Running nodes get new ones only after a while,
and the controller awaits that before it trusts their checks. The key keeps those who see the hash from guessing a password. */}}
{{- define "watershed.secrets" -}}
{{- $key := get (.Values.secrets.tls | default dict) "tls.key" }}
{{- if and .Values.config .Values.secrets.files $key }}{{ list $key .Values.secrets.files | toJson | sha256sum | trunc 16 }}{{ end }}
{{- end }}

{{/* A hash of the targets that name a region, or nothing if none does. They are data residency settings, so a change of them needs
new pods, and the controller's check before that. */}}
{{- define "watershed.locatedTargets" -}}
{{- $located := dict }}
{{- range $kind, $targets := .Values.config.targets }}
  {{- range $targets }}
    {{- if .region }}
      {{- $_ := set $located (printf "%s:%v" $kind .name) (pick . "region" "dsn" "url") }}
    {{- end }}
  {{- end }}
{{- end }}
{{- with $located }}{{ toJson . | sha256sum }}{{ end }}
{{- end }}

{{/* What becomes of aws-load-balancer-internal, which makes a load balancer private where AWS's own controller does not run.
A load balancer can't change that and keep its address, so only a new one gets it:
  given   the values decide
  add     the cluster has no such Service, or one with the annotation
  omit    it has one without, or it can't be asked, as by `helm template`. Only then does a lookup of a list have no items. */}}
{{- define "watershed.internal" -}}
{{- $key := "service.beta.kubernetes.io/aws-load-balancer-internal" }}
{{- $given := .Values.link.annotations | default dict }}
{{- if or (hasKey $given $key) (ne (get $given "service.beta.kubernetes.io/aws-load-balancer-scheme") "internal") -}}
given
{{- else if not (hasKey (lookup "v1" "Service" .Release.Namespace "") "items") -}}
omit
{{- else }}
  {{- $running := lookup "v1" "Service" .Release.Namespace "watershed-regions" }}
  {{- ternary "add" "omit" (or (empty $running) (eq (dig "metadata" "annotations" $key "" $running) "true")) }}
{{- end }}
{{- end }}

{{- define "watershed.linkWarning" -}}
On AWS without the AWS Load Balancer Controller, the load balancer watershed-regions faces the internet. For a new region, set service.beta.kubernetes.io/aws-load-balancer-internal to "true" in link.annotations. For an existing one, see docs/operations/kubernetes.md#the-load-balancer
{{- end }}
