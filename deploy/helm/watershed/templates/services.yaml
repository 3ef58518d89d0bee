# The names by which nodes reach each other: watershed-0.watershed-nodes and so on.
apiVersion: v1
kind: Service
metadata:
  name: watershed-nodes
  labels: {app.kubernetes.io/name: watershed}
spec:
  clusterIP: None
  publishNotReadyAddresses: true # nodes have to meet before any is ready
  selector: {app.kubernetes.io/name: watershed}
  ports:
    - {name: raft, port: 7400, targetPort: raft}
    - {name: probes, port: 7400, targetPort: probes, protocol: UDP}
    - {name: grpc, port: 7401, targetPort: grpc}
    - {name: http, port: 7402, targetPort: http}
---
# The address for clients: watershed:7401. It has only ready pods: publishNotReadyAddresses would keep those that are stopping too.
apiVersion: v1
kind: Service
metadata:
  name: watershed
  labels: {app.kubernetes.io/name: watershed}
spec:
  selector: {app.kubernetes.io/name: watershed}
  ports:
    - {name: grpc, port: 7401, targetPort: grpc}
    {{- if dig "http" "api" false .Values.config }}
    - {name: http, port: 7402, targetPort: http}
    {{- end }}
    {{- if dig "listen" "sql" "" .Values.config }}
    - {name: sql, port: 7403}
    {{- end }}
