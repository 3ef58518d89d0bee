# Made from deploy/helm/watershed by deploy/helm/manifests.sh.
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  name: watershed
  labels: {app.kubernetes.io/name: watershed}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: StatefulSet, name: watershed}
  minReplicas: 3
  maxReplicas: 8 # at most the number of shards, and of machines. Never set it below the number of nodes: Kubernetes would delete the others at once
  metrics:
    - type: Pods # so it asks for the sum over all pods, rounded up
      pods:
        metric: {name: watershed_nodes_needed}
        target: {type: AverageValue, averageValue: "1"}
  behavior:
    scaleUp:
      stabilizationWindowSeconds: 300 # copying replicas to a new node is work too
      policies:
        - {type: Pods, value: 3, periodSeconds: 600}
    scaleDown:
      selectPolicy: Disabled # Kubernetes would delete pods that hold replicas, and shards would lose their majorities
