// Package peer keeps the copies of a shard in all regions in sync (anti-entropy). A shard's leader pulls from its peer in
// every other region. It reports its points, and receives every Advance that moved a point there, unchanged and in the
// order of the peer's log. It proposes these to its own shard. Whatever Advances can't supply, it fetches as the state of a
// whole origin.
//
// A region forwards what it knows of every source, so that two regions which cannot see each other converge through a
// third. Advances are never merged in transit. So every copy of an origin passes through the same points, and any copy can
// bring another up to date.
package peer
