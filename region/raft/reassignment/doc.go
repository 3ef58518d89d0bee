// Package reassignment carries out a region's placement plans on the leader of shard 0. It keeps the placement table in a note
// of shard 0, observes the groups, and takes the next steps.
package reassignment
