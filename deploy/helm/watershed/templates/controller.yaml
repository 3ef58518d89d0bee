{{- if include "watershed.controlled" . }}
{{- $own := .Values.controller | default dict }}
{{- $configMap := .Values.existingConfigMap | default "watershed" }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: watershed-controller
  labels: {app.kubernetes.io/name: watershed-controller}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: watershed-controller
  labels: {app.kubernetes.io/name: watershed-controller}
rules:
  - {apiGroups: [apps], resources: [statefulsets], resourceNames: [watershed], verbs: [get]}
  - {apiGroups: [""], resources: [pods], verbs: [list, delete]}
  - {apiGroups: [""], resources: [pods/eviction], verbs: [create]}
  - {apiGroups: [""], resources: [configmaps], resourceNames: [watershed-founded, {{ quote $configMap }}], verbs: [get]}
  - {apiGroups: [""], resources: [configmaps], resourceNames: [watershed-checks], verbs: [get, update]}
  - {apiGroups: [""], resources: [configmaps], verbs: [create]} # this verb can't be limited to a name
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: watershed-controller
  labels: {app.kubernetes.io/name: watershed-controller}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: watershed-controller}
subjects:
  - {kind: ServiceAccount, name: watershed-controller, namespace: {{ quote .Release.Namespace }}}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: watershed-controller
  labels: {app.kubernetes.io/name: watershed-controller}
spec:
  replicas: 1
  progressDeadlineSeconds: 3600 # it is ready only when all nodes are up to date
  selector:
    matchLabels: {app.kubernetes.io/name: watershed-controller}
  template:
    metadata:
      labels: {app.kubernetes.io/name: watershed-controller}
      {{- with .Values.podAnnotations }}
      annotations: {{ toJson . }}
      {{- end }}
    spec:
      serviceAccountName: watershed-controller
      {{- include "watershed.pod" . | nindent 6 }}
      containers:
        - name: controller
          image: {{ $own.image | default (include "watershed.image" .) }}
          args:
            - controller
            - --api=https://kubernetes.default.svc
            - --service-account=/var/run/secrets/kubernetes.io/serviceaccount
            - --namespace={{ .Release.Namespace }}
            - --endpoint=watershed-0.watershed-nodes:7401
            - --http=:7405
            - --values={{ include "watershed.values" . }}
            - --found={{ dig "found" true $own }}
            - --config-map={{ $configMap }}
            - --skip-check={{ dig "skipCheck" false $own }}
            {{- range $own.without }}
            - {{ printf "--without=%s" . | quote }}
            {{- end }}
            {{- with .Values.config.replication }}
            - --replication={{ int . }}
            {{- end }}
          env:
            - {name: WATERSHED_ACCESS, value: /etc/watershed/tls}
          ports:
            - {name: http, containerPort: 7405}
          readinessProbe:
            httpGet: {path: /readyz, port: http}
            periodSeconds: 2
          resources: {{ $own.resources | default dict | toJson }}
          {{- include "watershed.container" dict | nindent 10 }}
          volumeMounts:
            - {name: tls, mountPath: /etc/watershed/tls, readOnly: true}
      volumes:
        - name: tls
          secret: {secretName: watershed-tls, defaultMode: 0440}
{{- end }}
