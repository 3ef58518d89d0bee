// Package owner drives failover/election: on each shard's leader it holds the member's state, takes one step at a time,
// proposes each step's commands to the region's Raft group, and carries the messages to and from the other regions. Leases,
// flips and takeovers run here. See DESIGN.md.
package owner
