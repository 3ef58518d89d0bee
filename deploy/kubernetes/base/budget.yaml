# Made from deploy/helm/watershed by deploy/helm/manifests.sh.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: watershed
  labels: {app.kubernetes.io/name: watershed}
spec:
  maxUnavailable: 1 # a shard of three replicas needs two
  selector:
    matchLabels: {app.kubernetes.io/name: watershed}
