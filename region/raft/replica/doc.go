// Package replica is one shard on one node: its Raft group together with its state machine. It adds typed proposals, reads
// at a known consistency, tasks that run while the replica leads, and change notifications.
package replica
