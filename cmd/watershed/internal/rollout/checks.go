package rollout

// Connection names a check that only a running node has: whether the client that its jobs use reaches the region's Kafka or Pulsar. The
// check of that cluster's name logs in anew. So with a password that no longer works, the first passes until the node restarts.
const Connection = "connection to the brokers"
