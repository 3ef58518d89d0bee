// Package probe finds out within a few hundred milliseconds that a node of the region no longer serves, so that Raft's
// heartbeats can be slow and cheap: a node sends one small datagram to every other every 50 ms, for all groups together,
// where Raft would send one per group. While its groups are idle it sends one every 100 ms. The only node of a region doesn't look at its groups.
//
// With every tenth probe, a node also sends its free disk space (DiskReport). That is a separate datagram, so that builds which
// don't know it still understand the probes.
//
// Probes also reveal two nodes that can't reach each other while a third one reaches both (partial.go).
//
// They also show that this node is overloaded, which lengthens its timeouts (slack.go).
//
// A probe names the node that it is for, and any other refuses it. A node that is not heard by another one resolves that one's name
// again every second.
//
// Nodes that have TLS sign both kinds (envelope.go).
//
// Only who leads, and when, depends on it. A survivor is told to ask for votes at once, as it is told when leadership is
// handed over; votes, terms and logs are checked as usual, except that followers vote even if they heard from a leader
// lately. If datagrams don't get through, nobody counts as dead, and Raft's own timeouts apply.
package probe
