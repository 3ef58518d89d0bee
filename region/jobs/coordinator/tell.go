package coordinator

import (
	"context"

	"github.com/zeebo/xxh3"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// told is what a shard without a copy here has accepted from this leader. The zero value knows nothing of the shard.
type told struct {
	catalog *catalog.Catalog
	// commands has the hashes of that catalog's commands, and of no earlier ones: a file that comes back is sent again.
	commands map[xxh3.Uint128]bool
}

// tell brings a shard without a copy here up to date. Of the commands that any shard might lack, it sends those that are new since
// the last time.
func (c *Coordinator) tell(ctx context.Context, id keyspace.ShardID, reg *catalog.Catalog) {
	before := c.told[id]
	c.told[id] = told{} // a command that fails may still take effect
	list := Everything(reg, id, c.o.Region)
	for _, k := range catalog.Tells {
		if k.Op == catalog.JobSet && !reg.Copied() { // it is in the list
			continue
		}
		if t := k.Of(reg); t.Empty() && t.AsOf() != (crdt.GenerationID{}) && c.o.Shards.State(0).Format >= uint32(k.Format) {
			list = append(list, t) // the shard may have been told more
		}
	}
	commands := make(map[xxh3.Uint128]bool, len(list))
	for _, command := range list {
		hash := xxh3.Hash128(shard.Encode(command))
		if !before.commands[hash] && !c.propose(ctx, id, command) {
			return
		}
		commands[hash] = true
	}
	if was := before.catalog; was != nil && (was.SealAt() != reg.SealAt() || was.RegionAt() != reg.RegionAt()) {
		return // such news can make a shard discard its sources, so the next look tells it everything
	}
	c.told[id] = told{reg, commands}
}
