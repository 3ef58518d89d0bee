// Package read answers Get, Scan and Watch for the rows of jobs. It resolves a name to a timeline, reads each shard at a node that
// can give the requested consistency, and merges the shards' rows in order. Callers have passed the guards of region/api/service.
package read
