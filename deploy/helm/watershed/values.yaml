# One release is one region, in a namespace of its own. `watershed init` writes the values: docs/operations/kubernetes.md.

# The image in your registry, with its tag: docs/operations/install.md.
image: ""
imagePullSecrets: []

# The number of nodes. Before you lower it, remove the highest ones with `watershed node remove`.
replicas: 3

# The nodes' file (deploy/node.yaml), or instead the name of a ConfigMap of yours that has it as node.yaml.
config: {}
existingConfigMap: ""

# Further variables of nodes and mirrors, by name, and sources of more.
env: {}
envFrom: []

# Reads get a share of the cores that a node requests. Set no CPU limit: a throttled leader misses its heartbeats.
# Add to the memory what processors take.
resources:
  requests: {cpu: "1", memory: 2Gi}
  limits: {memory: 2Gi}

# Each node's volume. Kubernetes refuses to change this later.
storage: {size: 50Gi, className: ""}

serviceAccount:
  annotations: {} # such as your cloud's role for the checkpoints' bucket
podAnnotations: {}
nodeSelector: {}
tolerations: []
priorityClassName: ""
affinity: {} # of the nodes' pods, beside the rule that each has a machine of its own

# How long a new pod must be ready before the next is replaced, and how long a pod serves on while Services drop it.
minReadySeconds: 10
preStopSeconds: 5

# It founds a new region, raises its replication, and replaces outdated pods one at a time, while new ones pass their checks. Without it, see docs/operations/kubernetes.md.
controller:
  enabled: true
  found: true # false leaves the founding to `watershed region found`
  without: [] # regions that need not answer at the founding, since they have never run or were removed
  skipCheck: false # true replaces pods even if new residency rules would stop a running job, or replaced pods fail their checks
  image: "" # default: the nodes'
  resources:
    requests: {cpu: 10m, memory: 64Mi}
    limits: {memory: 256Mi}

# For the Prometheus Operator. The Secret has a token with the role monitor, under the key `token`.
serviceMonitor:
  enabled: false
  tokenSecret: watershed-prometheus
  interval: 10s
  labels: {} # by which your Prometheus selects it
  region: "" # the label of the metrics; default: config.region

# The load balancer by which other regions reach this one.
link:
  enabled: false
  networks: [10.0.0.0/8] # of all your clusters. With most load balancers, calls seem to come from this cluster's own machines
  annotations: # for a private address; each cloud reads its own line
    service.beta.kubernetes.io/aws-load-balancer-scheme: internal
    # `init` and `helm install` add the next line for a new region. With `helm template`, as in Argo CD, put it into a new region's
    # values yourself. An existing load balancer would lose its address: docs/operations/kubernetes.md#the-load-balancer.
    # service.beta.kubernetes.io/aws-load-balancer-internal: "true"
    service.beta.kubernetes.io/azure-load-balancer-internal: "true"
    networking.gke.io/load-balancer-type: Internal
    networking.gke.io/internal-load-balancer-allow-global-access: "true"

mirror:
  config: {} # its file (deploy/mirror.yaml). Without one there is no mirror
  replicas: 2 # all but one stand by
  resources:
    requests: {cpu: 250m, memory: 1Gi}
    limits: {memory: 1Gi}

# Grow from `replicas` with the load: docs/operations/kubernetes.md#follow-the-load.
autoscaling: {enabled: false, maxReplicas: 8}

# The contents of Secrets. For one that is empty here, the pods mount yours of the same name, such as one of cert-manager.
secrets:
  tls: {} # watershed-tls: ca.crt, tls.crt and tls.key
  tokens: "" # watershed-access: tokens.yaml
  files: {} # watershed-secrets: the files in /etc/watershed/secrets, in base64
  mirrorTLS: {} # watershed-mirror-tls
  mirrorFiles: {} # watershed-mirror-secrets
