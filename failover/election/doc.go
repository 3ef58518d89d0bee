// Package election decides which region owns a shard, by Raft's rules with regions as members: the epoch is the term, the
// owner is the leader, and positions match by (epoch, position). It only decides: a State takes an Event and the time, and
// returns the next State and the ordered Effects. It has no sockets, clocks, goroutines, randomness or payload. It knows
// only the shape of the owned log (which entries belong to which epoch) and how much of it each member holds.
//
// What must outlive the node is the Record, kept by the region's own Raft group. It changes only through Commands, each of
// which is decided again where it is applied. The rest of a State (who answered, leases, timers) lives and dies with one
// leader of that group.
package election
