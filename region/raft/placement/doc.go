// Package placement decides which nodes of a region hold the replicas of which shards, and which single membership changes
// get there. It is pure: tables and observations in, tables and steps out.
package placement
