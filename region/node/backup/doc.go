// Package backup connects nodes to their region's checkpoints in the object store. It reaches the uploaders of running nodes,
// and it restores the data folder of a stopped node, or keeps a standby's folder up to date.
package backup
