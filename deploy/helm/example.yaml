# The chart's values for one region of three nodes, without `watershed init`: docs/operations/kubernetes.md.
image: registry.example.org/watershed:v0.7.0

# The configuration of all nodes of the region. deploy/node.yaml describes every field.
config:
  deployment: rides
  region: us-east
  # Choose 32 for a new deployment that may grow (docs/operations/sizing.md), and keep the number of an existing one.
  shards: 8
  regions:
    - {name: us-east, member: 1}
  kafka: {brokers: ["kafka.example.org:9092"]}
  #checkpoints: {url: "s3://rides-checkpoints/prod"}

  join: auto
  data: /var/lib/watershed/node
  memory: 1800MiB # a tenth below the container's limit

  # The nodes that found the region. Leave the list as it is when you scale: further pods use `advertise`.
  nodes:
    - {id: watershed-0, raft: "watershed-0.watershed-nodes:7400", grpc: "watershed-0.watershed-nodes:7401", http: "watershed-0.watershed-nodes:7402"}
    - {id: watershed-1, raft: "watershed-1.watershed-nodes:7400", grpc: "watershed-1.watershed-nodes:7401", http: "watershed-1.watershed-nodes:7402"}
    - {id: watershed-2, raft: "watershed-2.watershed-nodes:7400", grpc: "watershed-2.watershed-nodes:7401", http: "watershed-2.watershed-nodes:7402"}
  advertise: {raft: "{node}.watershed-nodes:7400", grpc: "{node}.watershed-nodes:7401", http: "{node}.watershed-nodes:7402"}
  listen: {raft: ":7400", grpc: ":7401", http: ":7402"}

  tls: {mode: require, ca: /etc/watershed/tls/ca.crt, cert: /etc/watershed/tls/tls.crt, key: /etc/watershed/tls/tls.key}
  access: {tokens: /etc/watershed/access/tokens.yaml}

  log: {format: json}
