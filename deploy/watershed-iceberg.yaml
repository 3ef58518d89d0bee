# The committer of one Iceberg table, for Kubernetes. docs/guides/iceberg.md explains its arguments.
# Copy the file for each further table, and replace `rides` with its name.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: watershed-iceberg-rides # give it your cloud's role for the files' bucket; it never calls the Kubernetes API
automountServiceAccountToken: false
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: watershed-iceberg-rides
  labels: {app.kubernetes.io/name: watershed-iceberg, app.kubernetes.io/instance: rides}
spec:
  replicas: 1 # a second one, as during an update, does no harm
  selector:
    matchLabels: {app.kubernetes.io/name: watershed-iceberg, app.kubernetes.io/instance: rides}
  template:
    metadata:
      labels: {app.kubernetes.io/name: watershed-iceberg, app.kubernetes.io/instance: rides}
    spec:
      serviceAccountName: watershed-iceberg-rides
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: watershed-iceberg
          image: registry.example.org/watershed-iceberg:v0.7.0
          args:
            - commit
            - --files=s3://lake/rides?region=us-east-1
            - --catalog=https://catalog.example.org
            - --table=streams.rides
            - --secret=credential=file:/etc/watershed/catalog/credential
            - --http=:7405
            - --log-format=json
          ports:
            - {name: http, containerPort: 7405}
          livenessProbe: # it also answers while the catalog is down
            httpGet: {path: /healthz, port: http}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          resources:
            requests: {cpu: 100m, memory: 512Mi}
            limits: {memory: 512Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: catalog, mountPath: /etc/watershed/catalog, readOnly: true} # no subPath: such a mount is never updated
      volumes:
        - name: catalog
          secret: {secretName: watershed-catalog, defaultMode: 0440} # its key `credential` has ID:SECRET
