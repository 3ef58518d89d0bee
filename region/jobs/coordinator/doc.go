// Package coordinator runs on the leader of a region's shard 0 and decides what the region works on: which generations its
// shards know, which sources they have, where these begin, and which worker reads which source. Where a source begins is
// decided once and recorded. The next leader can repeat all other decisions.
package coordinator
