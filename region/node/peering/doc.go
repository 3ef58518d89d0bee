// Package peering connects a node to the other regions. It keeps a peer.Shard for each of the node's replicas, and discovers
// the addresses of the other regions' nodes.
package peering
