# The configuration of one node, with every field. Unchanged, it starts the only node of a region, with the Kafka of this
# machine: watershed node --config deploy/node.yaml. With --check, that only tries the file and all that it names.
#
# Settings that are commented out are examples: to use one, remove its # and that of its section. Unknown fields are refused.
# Write durations as 15ms, 3s or 1m30s, and sizes as 512KiB, 256MiB or 1GiB.

# The deployment's name. Nodes and data folders of other deployments are refused.
deployment: rides

# This node's region: one of `regions`.
region: us-east

# This node's id: one of `nodes`, unless `advertise` is given. `watershed node --node ID` replaces it, so that nodes can share a file.
node: us-east-1

# This node's zone, or `watershed node --zone ZONE`. The node tells its region at each start, which moves replicas if needed.
# Default: the zone in `nodes`.
#zone: rack-1

# The folder for all of the node's state, for example /var/lib/watershed on its own disk. It is created if it is missing. Only
# one process at a time can use it.
data: ./watershed-node

# The number of shards that the keys are spread over, 1 to 1024. It is the same in every region, and only a restore can multiply it:
# docs/operations/more-shards.md. Choose 32 for a new deployment that may grow (docs/operations/sizing.md), and keep the number of an
# existing one.
shards: 8

# All regions of the deployment: the same list in every node's file, even if there is only one region.
regions:
  - name: us-east             # a-z, 0-9 and dashes
    member: 1                 # a number that no other region has or ever had, 1 to 65535
    # grpc is not used for the node's own region
#  - name: eu-west
#    member: 2
#    grpc: ["eu1.example.org:7401", "eu2.example.org:7401", "eu3.example.org:7401"]  # its nodes' addresses, as seen from here
  # A witness votes on who owns the shards, so that one of two regions can take over from the other by itself. It holds no data:
  # it has one or three small nodes, whose files have no `kafka`, `worker` and `checkpoints`. There can be one witness, besides at
  # least two regions with data. Place it where it does not fail together with either. Default: false.
#  - name: eu-north
#    member: 3
#    grpc: ["tie1.example.org:7401"]
#    witness: true
#    added: false              # true for a region that is added to a running deployment: docs/operations/regions.md. Default: false

# The region that owns the shards of a new deployment, the same in all files. The owner sends rows, and keeps the registry of
# jobs. Later the regions agree on the owner (`watershed owner show | flip | force`). Default: the first of `regions`.
#owner: us-east

# The nodes that found this region, with the addresses where others reach them: the same list on each node. A new region begins
# when all of them have answered, and none has data (docs/runbook.md, "A node lost its disk"). The region itself keeps later
# changes (`watershed node add | drain | remove`). Nodes in the same `zone` may fail together, for example in a rack: while there
# are enough zones, no two replicas of a shard are in the same one (default: each node is its own zone). `weight` is the node's
# share of replicas and leaders (default 1).
nodes:
  - {id: us-east-1, raft: "127.0.0.1:7400", grpc: "127.0.0.1:7401", http: "127.0.0.1:7402"}
#  - {id: us-east-2, raft: "10.0.1.2:7400", grpc: "10.0.1.2:7401", http: "10.0.1.2:7402"}
#  - {id: us-east-3, raft: "10.0.1.3:7400", grpc: "10.0.1.3:7401", http: "10.0.1.3:7402",
#     zone: rack-3, weight: 1}

# How many nodes vote on each shard of a new region: 1, 3 or 5, and not more than there are nodes. Default: 3, or 1 with less
# than three nodes. `watershed region replicate` raises it in a running region.
#replication: 3

# How a node without data enters its region. Default: false.
# - false: it founds the region with the others in `nodes`, as described above.
# - true: it joins a running region. `nodes` lists the node itself and some of the region's nodes, and the node waits until
# `watershed node add` has admitted it.
# - auto: for nodes that share this file and are restarted automatically, as in docs/operations/kubernetes.md. Those in `nodes` found the region
# only after `watershed region found`. Any other node adds itself. A removed node keeps running, and is not ready.
#join: auto

# With `join: auto`, where the others reach a node that is not in `nodes`. {node} stands for its id.
#advertise: {raft: "{node}.example.org:7400", grpc: "{node}.example.org:7401", http: "{node}.example.org:7402"}

# The addresses that this node listens on, if they differ from those in `nodes` (for example behind NAT). Default: those. It waits up
# to 30 s for their names to resolve. Nodes never dial each other through HTTPS_PROXY.
#listen:
#  raft: "0.0.0.0:7400"        # Raft, between nodes of the region
#  grpc: "0.0.0.0:7401"        # clients, other nodes and other regions
#  http: "0.0.0.0:7402"        # /metrics /healthz /readyz /freshz /debug/pprof, and what `http` adds
#  sql: "0.0.0.0:7403"         # psql and other clients of PostgreSQL (docs/guides/sql-clients.md). Default: $WATERSHED_LISTEN_SQL, or no such port

# CREATE, DROP, EXPLAIN and SELECT from a source on the SQL port (docs/guides/psql.md). They have the rules of the gRPC port: unless
# `tls.mode` is require, whoever reaches the SQL port may then change every job, and read every topic.
#sql:
#  ddl: true                   # Default: false

# The console and the API as JSON on the HTTP port (docs/reference/http.md). They have the rules of the gRPC port: unless `tls.mode` is
# require, whoever reaches the HTTP port may then do everything.
#http:
#  api: true                   # Default: false
#  hosts: [watershed.example.org]  # names by which callers without TLS reach the port, besides localhost and this node's own. Default: none

# TLS on all ports, and towards other nodes (docs/operations/security.md). A node that listens beyond loopback
# does not start without this section. With the mode off, whoever reaches a port may do everything. The files may be replaced while the node runs.
#tls:
#  mode: require               # off | accept | prefer | require. A running deployment goes through the last three in order. No default
#  ca: /etc/watershed/tls/ca.crt     # one or more trusted authorities
#  cert: /etc/watershed/tls/tls.crt  # named spiffe://TRUST/watershed/DEPLOYMENT/REGION/node[/NODE]: `watershed cert node`
#  key: /etc/watershed/tls/tls.key

# Who may call, besides those whose certificates name their role. It needs `tls`.
#access:
#  tokens: /etc/watershed/access/tokens.yaml  # written by `watershed token`; it may be replaced while the node runs. Default: no tokens
  # Certificates that your issuer names by other rules, each by its URI. Only a node has a region. Default: none
#  names:
#    - {name: "spiffe://prod.example.org/ns/rides/sa/watershed", role: node, region: us-east}
  # The provider whose tokens count too (docs/operations/sign-in.md). Teams in the file of tokens say what its groups may do. Default: none
#  oidc:
#    issuer: https://login.example.org
#    audience: watershed-rides
#    name_claim: [email, sub]  # one claim, or a list of which the first that a token has counts. Default: sub
#    trust_email: false        # true takes an email without the claim email_verified. Default: false
#    groups_claim: groups      # Default: groups
#    ca: /etc/watershed/login-ca.pem     # Default: the system's authorities
#    console:                  # sign-in to the console. Default: none
#      client_id: watershed-console
#      client_secret: "env:OIDC_SECRET"  # Default: a public client
#      scopes: [email, groups] # besides openid
#      session: 8h             # 1m to 168h. Default: 8h
#      session_key: "env:SESSION_KEY"    # 32 random bytes or more, the same on all nodes behind one address. Default: it follows from tls.key

# The region's Kafka. A witness region has none.
kafka:
  brokers: ["127.0.0.1:9092"] # at least one; the node learns the others from it
#  client_id: watershed        # this client's name in brokers' logs and quotas. Default: watershed
#  disable_bypass: true        # the client library decodes all records itself, which is slower (docs/operations/production.md). Default: false
#  compression: zstd           # none | snappy | gzip | lz4 | zstd. Default: snappy, and gzip or zstd for a record that is too large with that
#  write_connections: 16       # to each broker, for all sinks and pipes of the node: 4 to 1024. Default: 128
#  transaction_timeout: 1m     # 10s to 1h, and at most the brokers' transaction.max.timeout.ms. Default: 5m
  # To have jobs fetch from the replicas with a broker.rack, and not from leaders (docs/operations/managed-kafka.md):
  #   rack: use1-az1          # "{zone}" stands for this node's zone
  #   racks: {us-east-1a: use1-az1}   # by zone, for those that the brokers know by other names. Other zones take `rack`
#  tls:                        # leave out for unencrypted connections
#    ca: /etc/watershed/ca.pem           # authorities to trust. Default: the system's
#    cert: /etc/watershed/client.pem     # the client's certificate, with key; leave out both for none
#    key: /etc/watershed/client.key
#    server_name: kafka.internal         # the name to verify instead of the broker's host
#  sasl:                       # leave out for none
#    mechanism: scram-sha-512  # plain | scram-sha-256 | scram-sha-512 | oauthbearer | aws-msk-iam
#    user: watershed
#    password: "env:KAFKA_PASSWORD"      # the secret's name, env:NAME or file:PATH, never the secret. A file is read for each login
  # With mechanism oauthbearer, use instead of user and password:
  #   token: "file:/run/kafka/token"     # write a new token to the file before the old one expires
  #   client: {token_url: "https://HOST/token", id: watershed, secret: "env:SECRET", scopes: [kafka]} # or let the node get its tokens
  #   extensions: {logicalCluster: lkc-1} # if the cluster needs any
  # With aws-msk-iam, leave out user and password: credentials come from the environment, shared files, or the role of the container
  # or machine. The AWS region comes from the brokers' names, or else from AWS_REGION. `tls` is required, even if it is only tls: {}.
  #   role: "arn:aws:iam::123456789012:role/watershed" # to be assumed with those credentials
  # A region whose log is Pulsar (docs/guides/pulsar.md) has, instead of all of `kafka`:
  #   pulsar: {url: "pulsar+ssl://HOST:6651/TENANT/NAMESPACE", admin_url: "https://HOST:8443", token: "file:/run/pulsar/token", tls: {ca: FILE}}

# The memory limit of the node's process, however many keys it holds: 256MiB or more. The defaults of worker.memory, store.cache and
# store.table follow it, and the garbage collector stays within the rest. Set it a tenth below a container's limit. Processors are not
# part of it. Default: no limit; a busy node then takes about 100MiB for each shard.
#memory: 2GiB

# Topics that must stay in this region: only jobs with scope: region read them (docs/reference/residency.md). A name may end with *.
# All nodes of a region need the same lists.
#residency:
#  topics: [orders, "customers-*"]
#  except: [customers-by-country]

# Schema registries with Confluent's API, for Avro and Protobuf (docs/guides/formats.md). All nodes of a region need the same list.
#schema_registries:
#  - url: https://schemas.us-east.example.org   # Apicurio: https://HOST/apis/ccompat/v7
#    regions: [us-east]        # whose topics hold this registry's ids. Default: this node's region. A region that may continue another's
                              # sources (deploy/mirror.yaml) needs that region's registry too, or a replica of it with the same ids.
#    user: watershed           # with password; leave out both for none
#    password: "env:REGISTRY_PASSWORD"   # the secret's name, env:NAME or file:PATH. A file is read for each request
  # Instead of user and password:
  #   token: "file:/run/registry/token"
  # Or tokens from an OAuth provider, with the fields of kafka.sasl.client:
  #   client: {token_url: "https://login.example.org/oauth2/token", id: watershed, secret: "env:REGISTRY_SECRET"}
  # With token or client, for Confluent Cloud:
  #   extensions: {logicalCluster: lsrc-a1b2c3, identityPoolId: pool-d4e5}
#    tls:                      # for https. Default: the system's authorities, and no client certificate
#      ca: /etc/watershed/ca.pem
#      cert: /etc/watershed/client.pem
#      key: /etc/watershed/client.key
#      server_name: schemas.internal
#    invalid_ids: [1313]       # ids that no schema has or will have: records that name one are invalid. At other unknown ids a source waits

# The worker, which reads sources and feeds the shards.
#worker:
#  memory: 256MiB              # limit for its memory; near it, the worker reads less. Fetched records take up to as much again. 16MiB or more. Default: 256MiB
#  flush_interval: 40ms        # how long records gather before they go to the shards; longer with many jobs, shards or partitions, or a backlog,
                              # shorter if they close a window or are being read (docs/reference/jobs.md). Not set: 40ms, or 200ms while nobody would notice.
                              # If it is set, jobs that nobody reads are replicated as often as the others
#  empty_interval: 1s          # how often a shard hears of progress in a source that did not touch its keys. Default: 1s
#  tasks: 0                    # how many tasks divide a job's partitions on this node. Each uses up to one core, and flushes by itself.
                              # Default: 0, which is one task, and up to one for each core while a job needs them

# Programs with functions that jobs call (`process` in a job's source). Put them on every node of every region, in one build: use
# the same image everywhere. Entries may have the same functions in different versions, so that old and new jobs run side by side.
# A running node follows changes of this section (docs/guides/processors.md), and takes new targets. All else needs a restart.
#processors:
#  - command: [python3, -m, watershed_processor, zones.py]   # or [zones.jar]: see docs/guides/java.md
#    folder: /srv/zones-1      # where the command runs. Default: the node's folder
#    processes: 2              # each uses one core. Default: 1
#    memory: 1GiB              # limit for each process's data, on Linux; 16MiB or more. Default: none
#    env: {MODEL: small.bin}   # its environment, beside PATH, TZ=UTC, LC_ALL=C.UTF-8 and PYTHONHASHSEED=0
#    pass_env: [RISK_API_KEY]  # variables of the node's environment that it gets too, such as secrets. Default: none
#    deadline: 30s             # how long a batch may take before the process is replaced. Default: 30s

# Where jobs may send rows, beside Kafka. A job names a target, never an address. Every node of every region that sends needs the same
# names. Secrets are named, env:NAME or file:PATH, and are read again after each failure. A running node takes a new
# target within two seconds, but a PostgreSQL target with a `region` only at a restart. One that is changed or removed stays as it was
# until a restart.
# A target's `region` says where it is: no other region sends it rows of topics that must stay (docs/reference/residency.md).
#targets:
#  postgres:                   # docs/guides/postgres.md
#    - name: warehouse
#      dsn: file:/run/secrets/warehouse  # holds postgres://USER:PASSWORD@HOST/DATABASE?sslmode=verify-full
#      region: us-east         # Default: unknown, which regional jobs are warned of
#  files:                      # docs/guides/files.md
#    - name: lake
#      url: s3://lake/streams  # as for checkpoints, or the absolute path of a folder that all nodes share
#      region: us-east         # as Watershed names regions; a region in the URL is the store's own
#  webhook:                    # docs/guides/webhook.md
#    - name: alerts
#      url: https://alerts.example.com/rows  # or the name of a secret that holds the URL
#      authorization: env:ALERTS_AUTH        # holds the header's value, such as "Bearer TOKEN". Default: none
#      signing_key: env:ALERTS_KEY           # holds a key in base64. Default: requests are not signed
#      region: us-east
#  valkey:                     # docs/guides/valkey.md; also for Redis
#    - name: cache
#      url: file:/run/secrets/cache          # holds valkeys://USER:PASSWORD@HOST:PORT
#      ca: file:/etc/cache/ca.crt            # Default: the system's authorities
#      certificate: file:/etc/cache/tls.crt  # for a server that asks for one. Default: none
#      key: file:/etc/cache/tls.key          # of that certificate
#      sentinel_user: env:SENTINEL_USER      # if the sentinels have users. Default: none
#      sentinel_password: env:SENTINELS      # if the URL lists sentinels. Default: none
#      region: us-east
#  pulsar:                     # docs/guides/pulsar.md
#    - name: bus
#      url: env:PULSAR_URL                 # holds pulsar+ssl://HOST:PORT/TENANT/NAMESPACE
#      admin_url: env:PULSAR_ADMIN         # holds https://HOST:PORT. Default: none, and repairs can't read the topics
#      token: file:/run/secrets/bus        # Default: none
#      ca: file:/etc/bus/ca.crt            # Default: the system's authorities
#      certificate: file:/etc/bus/tls.crt  # for brokers that ask for one. Default: none
#      key: file:/etc/bus/tls.key          # of that certificate
#      region: us-east
#  mysql:                      # docs/guides/mysql.md; also for MariaDB
#    - name: shop
#      dsn: file:/run/secrets/shop  # holds mysql://USER:PASSWORD@HOST:3306/DATABASE?ssl-mode=VERIFY_IDENTITY
#      region: us-east

# The Raft groups of the shards.
#raft:
#  heartbeat: 3s               # how long a leader must be silent before a follower asks for votes. Default: 3s. A region's only node does not wait.
                              # Usually a dead node is noticed sooner: the nodes of a region probe each other by UDP, on
                              # the port with the same number as raft's. Allow that between them.
#  election: 3s                # how long a candidate waits for votes; heartbeat or more. Default: heartbeat
#  lease: 1500ms               # how long a leader leads without a majority: from a quarter of heartbeat up to heartbeat.
                              # Default: half of heartbeat
#  commit: 1s                  # how soon an idle leader repeats its commit index. Default: 1s
#  propose: 10s                # how long a write waits for a majority before it is UNAVAILABLE. Default: 10s
#  log_bytes: 64MiB            # how much a shard's log keeps, so that followers and other regions can catch up. Default: 64MiB

# The shards' stores.
#store:
#  cache: 128MiB               # cache for blocks read, for all shards together. Default: up to a quarter of `memory`, or 128MiB without it
#  table: 16MiB                # memory for data that is not written to the store yet, per shard; up to three times this. Default: 16MiB
#  min_free: 1GiB              # free space to keep on the disk. A node with less leads no shard. If a majority of a shard's
                              # nodes has less, new writes fail with RESOURCE_EXHAUSTED until there is room again; reads
                              # and retention continue. Default: 1GiB, or a tenth of the disk if that is less
#  erase_after: 168h           # how long deleted data may stay on the disk: docs/operations/erasure.md. Raft's log keeps no older
                              # entries, so a node or region that is away for longer copies the state. Default: 168h

# What the node accepts at the same time. Beyond that, calls fail with RESOURCE_EXHAUSTED and a time to wait.
#limits:
#  grpc_connections: 20000     # on the gRPC port; with TLS, those of nodes don't count. Default: 20000
#  http_connections: 256       # on the HTTP port. Default: 256
#  sql_connections: 256        # on the SQL port, of clients that have logged in. Default: 256
#  kafka_transactions: 200     # a second, of all the node's Kafka sinks: docs/operations/managed-kafka.md. Default: 200
#  calls: 4096                 # calls in progress that return a single message. Default: 4096
#  scans: 128                  # scans in progress. Default: 128
#  read_cpu_percent: 50        # the part of the cores that reads queue for. Default: 50
#  watchers: 20000             # watches in progress. Default: 20000
#  jobs: 1000                  # live jobs; beyond that, delete one: waiting does not help. Default: 1000
#  proposals: 64MiB            # writes without an outcome, per shard. Default: a sixteenth of memory, from 16MiB to 64MiB
#  backlog: 64MiB              # writes that are committed but not applied yet, per shard. Default: a sixteenth of memory, from 16MiB to 64MiB
#  peer_queue: 64MiB           # data that waits for other regions, for all of them together. Default: a sixteenth of memory, from 16MiB to 64MiB

# Other regions.
#peers:
#  unreachable_after: 3s       # how long a region must be silent to count as unreachable. Default: 3s
#  takeover_after: 30s         # how long a region must be unreachable before this one continues its sources, from copies of
                              # its topics. Use more than the usual time of a broken link. Default: 30s
#  bulk_rate: 10MiB            # bytes a second of backlogs and state that this node receives from other regions. A change needs no
                              # restart. See docs/operations/catch-up.md. Default: no limit
  # Regions tell each other their nodes' addresses. Nodes dial those that answer, in addition to regions[].grpc. true: dial only
  # regions[].grpc, for example if all connections to a region must use a proxy.
#  fixed_addresses: false
#  compression: zstd           # of replication between regions: zstd | none. Either end can turn it off. Default: zstd

# Each shard is owned by one region, which sends rows, writes the registry of jobs (shard 0) and accepts the writes of owned
# tables. Use the same values in all regions. docs/operations/ownership.md explains them.
#ownership:
  # How long another region is bound by its promise, and so how long an owner that is cut off keeps answering. Never reduce it to
  # less than half of its value at once.
#  lease: 1s                   # 100ms to 2m. Default: 1s
  # The owner relies on a lease for this much less time: margin / lease is the largest difference in speed allowed between the
  # clocks of two regions. If a node's clock is seen to be off by more, the node stops leading.
#  margin: 20ms                # Default: a fiftieth of lease
#  claim_after: 1200ms         # how long the owner must be silent before another region takes over; lease or more. Default: 1.2 * lease,
#                              # and then just the lease if `partial: auto` finds the owner down
#  tick: 200ms                 # how often the owner asks for leases; a third of lease or less. Default: a fifth of lease

# Copies of the region's state in an object store: S3, or any server with its protocol. Credentials come from the same places as
# for the AWS tools: AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, AWS_PROFILE and its files, or the machine's role. They need
# permission to read, write, list and delete below the prefix. Without this section there are no checkpoints.
#checkpoints:
#  url: "s3://rides-checkpoints/prod"  # s3://BUCKET/PREFIX; another server: ?endpoint=http://HOST:PORT; ?region=NAME
#  interval: 15s               # time between the starts of two checkpoints. Default: 15s
#  keep: 40                    # how many checkpoints to keep, besides savepoints. Default: 40
#  max_age: 24h                # how old a checkpoint may get; the newest is always kept. Default: 24h
#  rate: 64MiB                 # limit for this node's uploads per second. Default: no limit
#  restore: latest             # what a node without data begins with: an id, a savepoint's name or latest. Leave it out to
                              # begin empty. A restored region needs a new member number in every region's files, see above
#  split: 4                    # with restore: divide each shard of the checkpoint into so many: docs/operations/more-shards.md. Default: none
#  from: "s3://rides-checkpoints/old"  # with split: where that checkpoint is; url is a new prefix then. Default: none
#  alone: false                # true only if every region is lost, for the first one to be restored: docs/operations/restore.md. Default: false

# The archive that `watershed mirror` writes of this region's topics: docs/operations/archive.md. The node reads it wherever Kafka has deleted
# records. All nodes of a region need the same. Default: none
#archive:
#  url: "s3://rides-lake/raw"  # as checkpoints.url, or the absolute path of a folder that all nodes share

# When jobs with `parallelism: auto` widen: docs/reference/parallelism.md. Use the same values on all nodes.
#autoscale:
#  busy_percent: 50            # of a core, that a shard's leader works for one job. Default: 50
#  shard_bytes: 2GiB           # of one job's state in a shard. Default: 2GiB
#  after: 1m                   # how long either must be exceeded. Default: 1m

# Traces of single records, from Kafka to the sinks: docs/operations/traces.md. Without this section there are none.
#traces:
#  endpoint: "http://collector.example.org:4318"  # an OTLP/HTTP collector. Without a path: /v1/traces
#  one_in: 10000               # one in this many offsets of a partition is traced; the same on all nodes of all regions. Default: 10000

# The log, on standard error.
#log:
#  level: info                 # trace | debug | info | warn | error. Default: info
#  format: text                # text | json. Default: text
