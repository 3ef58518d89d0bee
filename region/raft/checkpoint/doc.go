// Package checkpoint keeps a region's state in an object store. On every node, an Uploader sends checkpoints of shard
// replicas. On the leader of shard 0, a Keeper decides which replica of each shard uploads, writes consistent cuts over all
// shards, and removes what is no longer needed. Fetch downloads a cut. DESIGN.md says why this is safe.
package checkpoint
