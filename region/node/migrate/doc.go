// Package migrate converts what earlier releases have stored into the newest format: a node's data directory before Raft starts, and the
// checkpoints of a restore. DESIGN.md says how replicas agree on one result.
package migrate
