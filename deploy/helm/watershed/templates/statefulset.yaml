apiVersion: v1
kind: ServiceAccount
metadata:
  name: watershed # give it your cloud's role for the checkpoints' bucket; nodes never call the Kubernetes API
  {{- with .Values.serviceAccount.annotations }}
  annotations: {{ toJson . }}
  {{- end }}
automountServiceAccountToken: false
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: watershed
  labels: {app.kubernetes.io/name: watershed}
  {{- if include "watershed.controlled" . }}
  annotations:
    watershed/values: {{ include "watershed.values" . | quote }}
    watershed/secrets: {{ include "watershed.secrets" . | quote }}
  {{- end }}
spec:
  {{- with include "watershed.replicas" . }}
  replicas: {{ . }}
  {{- end }}
  serviceName: watershed-nodes
  podManagementPolicy: Parallel # no pod is ready without a majority, so none may wait for another
  # With Parallel, a RollingUpdate deletes a pod while a lower one is down, which leaves no majority. The controller replaces the pods.
  updateStrategy: {type: OnDelete, rollingUpdate: null} # null removes what a RollingUpdate has left
  minReadySeconds: {{ .Values.minReadySeconds }} # until then the other nodes may send their probes to the pod's old IP address
  # A node keeps its name, and comes back with its volume. Deleting the volumes of a majority loses the region.
  persistentVolumeClaimRetentionPolicy: {whenDeleted: Retain, whenScaled: Retain}
  selector:
    matchLabels: {app.kubernetes.io/name: watershed}
  template:
    metadata:
      labels: {app.kubernetes.io/name: watershed}
      {{- $annotations := deepCopy .Values.podAnnotations }}
      {{- with omit .Values.config "targets" "processors" }}
      {{- $_ := set $annotations "watershed/config" (toYaml . | sha256sum) }}
      {{- end }}
      {{- with include "watershed.locatedTargets" . }}
      {{- $_ := set $annotations "watershed/targets" . }}
      {{- end }}
      {{- with $annotations }}
      annotations: {{ toJson . }}
      {{- end }}
    spec:
      serviceAccountName: watershed
      {{- include "watershed.pod" . | nindent 6 }}
      terminationGracePeriodSeconds: 60
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway # some clusters have one zone, or no label for it
          labelSelector:
            matchLabels: {app.kubernetes.io/name: watershed}
      {{- $affinity := .Values.affinity | default dict }}
      {{- $apart := $affinity.podAntiAffinity | default dict }}
      affinity:
        {{- range $name, $rules := omit $affinity "podAntiAffinity" }}
        {{ $name }}: {{ toJson $rules }}
        {{- end }}
        podAntiAffinity: # one machine must not hold a majority
          {{- with $apart.preferredDuringSchedulingIgnoredDuringExecution }}
          preferredDuringSchedulingIgnoredDuringExecution: {{ toJson . }}
          {{- end }}
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app.kubernetes.io/name: watershed}
            {{- range $apart.requiredDuringSchedulingIgnoredDuringExecution }}
            - {{ toJson . }}
            {{- end }}
      containers:
        - name: watershed
          image: {{ include "watershed.image" . }}
          args: [node, --config, /etc/watershed/config/node.yaml, --node, $(POD_NAME), --zone=$(ZONE){{ if .Values.autoscaling.enabled }}, --rejoin{{ end }}]
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
            - name: ZONE # empty before Kubernetes 1.35, and then each node is its own zone
              valueFrom:
                fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}
            - {name: WATERSHED_ENDPOINT, value: "localhost:7401"} # these two are for kubectl exec
            - {name: WATERSHED_ACCESS, value: /etc/watershed/tls}
            - {name: WATERSHED_CPU_REQUEST, valueFrom: {resourceFieldRef: {resource: requests.cpu}}} # reads get a share of these cores
            {{- if .Values.config }}
            - {name: WATERSHED_SECRETS_VERSION_FILE, value: /etc/watershed/secrets/.version}
            {{- end }}
            {{- if and .Values.autoscaling.enabled (not (hasKey .Values.env "GOMAXPROCS")) }}
            - {name: GOMAXPROCS, valueFrom: {resourceFieldRef: {resource: requests.cpu}}} # a node measures its work against these cores
            {{- end }}
            {{- range $name, $value := .Values.env }}
            - {name: {{ quote $name }}, value: {{ quote $value }}}
            {{- end }}
          ports:
            - {name: raft, containerPort: 7400}
            - {name: probes, containerPort: 7400, protocol: UDP}
            - {name: grpc, containerPort: 7401}
            - {name: http, containerPort: 7402}
          startupProbe: # a node opens its ports only after restoring a checkpoint or replaying its logs
            httpGet: {path: /healthz, port: http}
            periodSeconds: 2
            failureThreshold: 1800
          livenessProbe: # not /readyz: a restart does not help a node that waits for others
            httpGet: {path: /healthz, port: http}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: http}
            periodSeconds: 2
            timeoutSeconds: 2
          lifecycle:
            preStop:
              sleep: {seconds: {{ .Values.preStopSeconds }}} # for Services and load balancers to drop the pod
          # Add to the memory what processors take. No CPU limit: a throttled leader misses its heartbeats.
          resources: {{- toYaml .Values.resources | nindent 12 }}
          {{- include "watershed.container" .Values | nindent 10 }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/watershed}
            - {name: config, mountPath: /etc/watershed/config, readOnly: true}
            - {name: tls, mountPath: /etc/watershed/tls, readOnly: true} # no subPath: such a mount is never updated
            - {name: access, mountPath: /etc/watershed/access, readOnly: true}
            - {name: tmp, mountPath: /tmp} # for the sockets of processors
            {{- if .Values.config }}
            - {name: secrets, mountPath: /etc/watershed/secrets, readOnly: true}
            {{- end }}
      volumes:
        - name: tmp
          emptyDir: {}
        - name: config
          configMap: {name: {{ .Values.existingConfigMap | default "watershed" }}}
        - name: tls
          secret: {secretName: watershed-tls, defaultMode: 0440}
        - name: access
          secret: {secretName: watershed-access, defaultMode: 0440}
        {{- if .Values.config }}
        - name: secrets # mounted even without any, so that a new target's needs no new pod
          secret: {secretName: watershed-secrets, defaultMode: 0440, optional: true}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: {{ .Values.storage.size }}}
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
