# One region of three nodes. docs/operations/kubernetes.md says how to install and run it.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: watershed
resources:
  - statefulset.yaml
  - services.yaml
  - budget.yaml
  - network.yaml
configMapGenerator: # its name has a hash of the file, so update.sh sees a change
  - name: watershed
    files: [node.yaml]
images:
  - {name: watershed, newName: registry.example.org/watershed, newTag: v1.2.0}
