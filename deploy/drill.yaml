# How drills reach your deployment: watershed drill run FILE --endpoint HOST:PORT --config drill.yaml
# See docs/operations/drills.md.

# Each region's Kafka, with the fields of `kafka` in node.yaml. Default: the nodes' brokers, if they need neither TLS nor a login.
regions:
  - region: us-east
    kafka:
      brokers: ["kafka.us.example.org:9093"]
      tls: {}
      sasl: {mechanism: scram-sha-512, user: drill, password: "env:DRILL_KAFKA_PASSWORD"}
  - region: eu-west
    kafka:
      brokers: ["kafka.eu.example.org:9093"]
      tls: {}
      sasl: {mechanism: scram-sha-512, user: drill, password: "env:DRILL_KAFKA_PASSWORD"}

# What a shell runs for a step, unless the drill's own file has a command. Default: the step is refused.
# $NODE is the node's id, and $HOST the host of its gRPC address.
commands:
  kill: ssh "$HOST" 'sudo systemctl kill -s KILL watershed && sudo systemctl stop watershed' # or systemd would restart it
  restart: ssh "$HOST" sudo systemctl restart watershed
  pause: ssh "$HOST" sudo systemctl kill -s STOP watershed
  resume: ssh "$HOST" sudo systemctl kill -s CONT watershed
#  cut: ./firewall deny "$REGION" "$OTHER"
#  heal: ./firewall allow "$REGION" "$OTHER"
#  block: ./firewall deny "$REGION" kafka-and-sinks
#  unblock: ./firewall allow "$REGION" kafka-and-sinks
