# Region eu-west, for a cluster of its own.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: watershed
resources:
  - ../../base
  - ../link
configMapGenerator:
  - name: watershed
    behavior: replace
    files: [node.yaml]
