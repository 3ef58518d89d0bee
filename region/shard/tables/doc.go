// Package tables is a shard's state for tables: the list of tables it was told of, and the values of those that all regions
// write. crdt/table defines values and operations. It is pure: the shard's machine passes it commands in order, and stores
// what they write.
package tables
