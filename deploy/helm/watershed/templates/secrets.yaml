{{- $given := .Values.secrets }}
{{- $all := dict "watershed-secrets" $given.files "watershed-mirror-secrets" $given.mirrorFiles }}
{{- with include "watershed.secrets" . }}
  {{- $_ := set $all "watershed-secrets" (merge (dict ".version" (b64enc .)) $given.files) }}
{{- end }}
{{- range $secret, $files := dict "watershed-tls" $given.tls "watershed-mirror-tls" $given.mirrorTLS }}
  {{- $encoded := dict }}
  {{- range $name, $text := $files }}
    {{- $_ := set $encoded $name (b64enc $text) }}
  {{- end }}
  {{- $_ := set $all $secret $encoded }}
{{- end }}
{{- if or $given.tls $given.tokens }}
  {{- $tokens := required "add --set-file secrets.tokens=FOLDER/tokens.yaml" $given.tokens }}
  {{- $_ := set $all "watershed-access" (dict "tokens.yaml" (b64enc $tokens)) }}
{{- end }}
{{- range $name, $data := $all }}
{{- if $data }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  labels: {app.kubernetes.io/name: watershed}
data: {{- toYaml $data | nindent 2 }}
{{- end }}
{{- end }}
