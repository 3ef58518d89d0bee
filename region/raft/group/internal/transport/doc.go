// Package transport carries Raft's messages between the nodes of a region. A node has one Listener, whose connections are
// checksummed, and each group has a Transport on it. All groups share Trunks, which carry their heartbeats and small entries
// together, and TermQueries, which ask other nodes for their terms.
package transport
