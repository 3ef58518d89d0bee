# What each region needs so that the other one reaches it.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - link.yaml
