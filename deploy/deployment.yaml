# The file of `watershed init`, with every field of its own. docs/operations/production.md has a short one.
#
# Every setting of deploy/node.yaml may stand here too, but for those that init decides: region, node, regions, nodes, join, advertise
# and tls. At the top it holds for all regions, in a region for its nodes, and beside a host for that one. Mappings are merged, a list
# replaces a list, and null removes a field. The same goes for topics, logins, principals, environment, mirror and helm, at the top or
# in a region. A witness takes from the top only data, owner, access, http, ownership, peers, raft, log and helm.
#
# secrets/NAME and file:secrets/NAME are files beside this one. Each goes only to the machines and pods whose settings name it. An
# absolute path is a file that you put there yourself. So is /etc/default/watershed, an EnvironmentFile of systemd for env:NAME.

deployment: rides

# Only a restore can change it: docs/operations/sizing.md. Default: 32, or the number that an earlier run has written
shards: 32

# The replicas of each shard in a region: 1, 3 or 5. It can be raised later: docs/operations/grow.md. Default: 3, or 1 for a region that
# began with fewer than three nodes
#replication: 3

# The memory limit of each node; 0B for none. Default: half of its machine's, unless you set worker.memory, store.cache or store.table;
# for a pod a tenth less than helm.resources.limits.memory, or 1800MiB
#memory: 4GiB

# What the ACLs allow. A name that ends with * stands for all that begin so. Default: none
topics:
  read: [requests, "orders-*", customers] # by jobs and pipes; mirrors copy them
  write: ["results-*"]                    # by sinks and pipes
  copies: [customers.copy]                # of compacted topics, which nodes create

# The nodes' login. A region's own mirror runs beside them, and uses it too.
kafka:
  tls: {ca: secrets/kafka-ca.crt}
  sasl: {mechanism: scram-sha-512, user: watershed, password: "file:secrets/kafka"}

# Further logins to a region's log. Each may replace brokers, tls and sasl of kafka, or token and tls of pulsar. Default: the nodes'
logins:
  mirror: # for other regions' mirrors, which only read. A region with `residency` needs it
    sasl: {mechanism: scram-sha-512, user: mirror, password: "file:secrets/kafka-mirror"}
  drill: # stays on your machine
    sasl: {mechanism: scram-sha-512, user: drill, password: "env:DRILL_KAFKA_PASSWORD"}

# Settings of deploy/mirror.yaml, or false for a region that copies nothing. With archive.url the mirror also writes the archive.
# `renewed` has a list for each origin, by its name. Default: it copies the topics of all jobs from all other regions
# It translates the offsets of the consumer groups under `offsets.groups`, and reports other groups, unless `offsets` is false.
mirror: {replication: 3}

# Variables of nodes and mirrors. They are printed, so keep secrets in files. Default: none
environment: {AWS_SHARED_CREDENTIALS_FILE: secrets/aws}

# A target up here is the same place for all regions. Its region keeps others from sending it rows of topics that must stay.
targets:
  postgres:
    - {name: warehouse, dsn: "file:secrets/warehouse", region: us-east}

# The first region of a new deployment owns its shards. Later the order does not matter.
regions:
  - name: us-east
    # Names or IP addresses, by which ssh and the other nodes reach them. The first two also run the mirror.
    hosts:
      - us1.example.org
      - us2.example.org
      - {host: us3.example.org, id: us-east-3, zone: rack-3, memory: 8GiB} # default of id: the region and the next number
    kafka: {brokers: ["kafka.us.example.org:9093"]}
    checkpoints: {url: "s3://rides-us/checkpoints?region=us-east-1"}
    # The logins' names in ACLs, for those with a certificate or OAuth. Default: User: and the user of sasl
    principals: {nodes: "User:watershed", mirror: "User:mirror", drill: "User:drill"}
    # Only for a restore, or to take over a deployment that was set up by hand. Default: what init has given out
    member: 1
    added: false

  - name: eu-west
    # Instead of hosts: docs/operations/kubernetes.md.
    kubernetes:
      address: watershed.eu.example.org # the name that you give its load balancer. A region that is alone needs none
      nodes: 3                          # Default: 3, or 1 for a witness
    helm: {image: "registry.example.org/watershed:v0.7.0"} # values of deploy/helm/watershed
    kafka:
      brokers: ["kafka.eu.example.org:9093"]
      sasl: {password: "file:secrets/kafka-eu"}
    checkpoints: {url: "s3://rides-eu/checkpoints?region=eu-west-1"}
    residency: {topics: [customers, customers.copy]}

  - name: tie
    witness: true
    hosts: [tie1.example.org]
