// Package integrity finds damaged replicas before their data is needed. It verifies the checksums of a node's tables, and
// compares the hash chains of a shard's replicas.
package integrity
