# The committer of one Iceberg table. docs/guides/iceberg.md explains its arguments. Copy the folder for each further table, with another suffix.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: watershed
nameSuffix: -rides
labels:
  - pairs: {app.kubernetes.io/instance: rides}
    includeSelectors: true
resources:
  - deployment.yaml
images:
  - {name: watershed-iceberg, newName: registry.example.org/watershed-iceberg, newTag: v1.2.0}
