# The configuration of `watershed mirror --config FILE`, with every field. A mirror copies topics of other regions to its own
# region's Kafka. If one of these regions is lost, its sources continue from the copies: run a mirror in each region.
# Topic rides of us-east becomes us-east.rides. Each committed record is copied once, in order. You can kill a mirror at any
# moment and start it again anywhere. A second mirror for the same copies stands by.
# A mirror can also archive its own region's topics, beside the copies or instead of them: see `archives`.
# Write durations as 15ms, 3s or 1m30s.

# The deployment's name, as in the nodes' files.
deployment: rides

# The region that gets the copies, and its Kafka. `kafka` has the same fields as in node.yaml. Here, in origins and
# in relays, a region may have `pulsar` instead: docs/guides/pulsar.md.
region: eu-west
kafka:
  brokers: ["10.1.1.10:9092", "10.1.1.11:9092"]
  client_id: watershed-mirror # Default: watershed-mirror
  disable_bypass: false
  compression: snappy
  write_connections: 128
  transaction_timeout: 5m
  tls:
    ca: /etc/watershed/kafka-ca.pem
    cert: /etc/watershed/mirror.pem
    key: /etc/watershed/mirror.key
    server_name: kafka.example.org
  sasl: {mechanism: scram-sha-512, user: mirror, password: "env:EU_KAFKA_PASSWORD"}

# The regions to copy from. A mirror with `archives` may have none.
origins:
  - region: us-east
    kafka:
      brokers: ["10.0.1.10:9092", "10.0.1.11:9092"]
      client_id: watershed-mirror
      disable_bypass: false
      compression: snappy # these three count only where the mirror writes
      write_connections: 128
      transaction_timeout: 5m
      tls:
        ca: /etc/watershed/kafka-ca.pem
        cert: /etc/watershed/mirror.pem
        key: /etc/watershed/mirror.key
        server_name: kafka.example.org
      sasl: {mechanism: scram-sha-512, user: mirror, password: "file:/run/secrets/us-kafka"}
    # If a topic is deleted there and created again, its copy stops. To continue the copy with the new topic, name it here with
    # the id from the mirror's error. Default: none
    renewed:
      - {topic: ride-requests, id: "6f1ed002ab5595859014ebf0951522d9"}

# Other regions that have copies of the origins' topics, unless they are listed as origins. While an origin does not answer, the
# mirror reads the most advanced copy, in these regions or the other origins. It returns to the origin when that answers
# again. Default: none
relays:
  - region: ap-south
    kafka:
      brokers: ["10.2.1.10:9092"]
      client_id: watershed-mirror
      disable_bypass: false
      compression: snappy # these three count only where the mirror writes
      write_connections: 128
      transaction_timeout: 5m
      tls:
        ca: /etc/watershed/kafka-ca.pem
        cert: /etc/watershed/mirror.pem
        key: /etc/watershed/mirror.key
        server_name: kafka.example.org
      sasl: {mechanism: scram-sha-512, user: mirror, password: "env:AP_KAFKA_PASSWORD"}

# Where the topics of this region are kept as Parquet files, so that jobs reach back beyond Kafka's retention: docs/operations/archive.md.
# Name the same place under `archive` in the nodes' files. Default: none
archives:
  - url: "s3://rides-lake/raw"  # s3://BUCKET/PREFIX, with ?endpoint= and ?region= as in node.yaml, or the absolute path of a folder that exists
    topics: [ride-requests]     # Default: those that `topics` and `endpoints` give
    interval: 5m                # how long new records wait in Kafka. Keep it far below the retention. Default: 5m
    microseconds: false         # also in partitions whose files have timestamps in milliseconds so far. Default: false

# The topics to copy. `topics` lists them by name. With `endpoints`, gRPC addresses of nodes, the mirror copies all topics that the
# deployment's jobs read, including later jobs. Give at least one of the two. Compacted topics and copies are refused.
topics: [ride-requests, driver-pings]
endpoints: ["10.1.1.1:7401", "10.1.1.2:7401"]

# Translates the offsets of the origins' consumer groups on the jobs' sink topics, so that a group can move to this region:
# docs/guides/consumer-failover.md. It needs `endpoints`, which must be nodes of this region. Default: off
offsets:
  interval: 1s                # how often. Default: 1s
  groups: ["shop-*"]          # the groups that may move: names, or prefixes followed by *. Default: none
  except: ["cache-*"]         # the groups that stay; `region ready` fails for a group in no list. Default: none
  overwrite: [billing]        # groups whose conflicts end at once, in favour of the latest commit. Default: none
  only: false                 # true: don't copy the topics that jobs read. Default: false

# The replication factor of new copies; 0 is the cluster's default. Default: 0
replication: 3

# How long records gather for one transaction. A longer time means less work for the brokers, and later copies. Default: 100ms
interval: 100ms

# How often the origin's end is written to a copy while no records come. Default: 3s
heartbeat: 3s

# The address that serves /metrics and /healthz. Default: none
http: "0.0.0.0:7404"

# TLS for the pages and towards `endpoints`, and who may read /metrics: both as in node.yaml. The certificate needs the role reader, and
# must also be valid for a server: `watershed cert client --role reader --host NAME`. Required if `http` is not a loopback address
tls:
  mode: require
  ca: /etc/watershed/tls/ca.crt
  cert: /etc/watershed/tls/tls.crt
  key: /etc/watershed/tls/tls.key
access:
  tokens: /etc/watershed/access/tokens.yaml
  names:
    - {name: "spiffe://prod.example.org/ns/rides/sa/watershed", role: node, region: us-east}

# The log, on standard error.
log:
  level: info                 # trace | debug | info | warn | error. Default: info
  format: text                # text | json. Default: text
