// Package table defines what a table file means, which table an id names, and which shard holds a key. It is pure.
// crdt/table defines the values of the tables that all regions write.
package table
