{{- $own := .Values.serviceMonitor | default dict }}
{{- if $own.enabled }}
{{- $region := required "serviceMonitor needs the region's name: set serviceMonitor.region" ($own.region | default .Values.config.region) }}
{{- $jobs := dict "watershed" "watershed" }}
{{- if .Values.mirror.config }}
{{- $_ := set $jobs "watershed-mirror" "watershed-mirrors" }}
{{- end }}
{{- range $name, $job := $jobs }}
---
# It has each pod once, also while that is not ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-metrics
  labels: {app.kubernetes.io/name: {{ $name }}, app.kubernetes.io/component: metrics}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: {{ $name }}}
  ports:
    - {name: http, port: {{ eq $name "watershed" | ternary 7402 7404 }}, targetPort: http}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ $name }}
  labels: {{ merge (dict "app.kubernetes.io/name" $name) ($own.labels | default dict) | toJson }}
spec:
  selector:
    matchLabels: {app.kubernetes.io/name: {{ $name }}, app.kubernetes.io/component: metrics}
  endpoints:
    - port: http
      scheme: https
      interval: {{ $own.interval | default "10s" }}
      authorization:
        credentials: {name: {{ $own.tokenSecret | default "watershed-prometheus" | quote }}, key: token}
      tlsConfig:
        serverName: watershed.watershed
        ca:
          secret: {name: watershed-tls, key: ca.crt}
      relabelings: # the alerts and the dashboard go by these labels
        - {action: replace, targetLabel: job, replacement: {{ $job }}}
        - {action: replace, targetLabel: region, replacement: {{ quote $region }}}
{{- end }}
{{- end }}
