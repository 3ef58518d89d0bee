// Package tables is what a shard's replicas hold of tables: which ones there are, as the shard was told, and the values of those that
// all regions write. What values and operations mean is crdt/table's. It is pure: the shard's machine hands commands over
// in order, and keeps what they write.
package tables
