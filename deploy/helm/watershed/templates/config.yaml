{{- if eq (empty .Values.config) (empty .Values.existingConfigMap) }}
{{- fail "give either config, as in the values that `watershed init` writes, or existingConfigMap" }}
{{- end }}
{{- with .Values.config }}
{{- if not .tls }}
{{- fail "config lacks tls: use the values that `watershed init` writes; or set `tls: {mode: 'off'}`, which lets whoever reaches a pod do everything" }}
{{- end }}
# It keeps its name, so that running nodes see new targets.
apiVersion: v1
kind: ConfigMap
metadata:
  name: watershed
  labels: {app.kubernetes.io/name: watershed}
data:
  node.yaml: |
    {{- toYaml . | nindent 4 }}
{{- end }}
