// Package store keeps on disk what Raft must not forget, for all groups of a node: their logs in one Pebble (LogStore), and their
// terms and votes in one raft-boltdb file (StableStore). A Watchdog ends the process when a write fails or hangs.
package store
