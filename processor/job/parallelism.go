package job

import (
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/migrate"
	"github.com/watershed-db/watershed/processor/plan"
)

// The catalog pins a generation's range of shards beside its file, so the range gets wherever that does. These two pins
// hold numbers. A generation without them runs on all shards.
const (
	firstShardPin = "shards.first"
	shardCountPin = "shards.count"
)

func (p Pinned) ofShards() bool { return p.Name == firstShardPin || p.Name == shardCountPin }

// PinnedShards returns the range that some pins record, or the zero one. In a command for the catalog,
// a Count without a First asks for that many shards.
func PinnedShards(pins []Pinned) (r keyspace.ShardRange) {
	for _, p := range pins {
		switch p.Name {
		case firstShardPin:
			r.First = keyspace.ShardID(p.Version)
		case shardCountPin:
			r.Count = int(p.Version)
		}
	}
	return r
}

// ShardsOf returns the range of a generation in a deployment with that many shards.
func ShardsOf(pins []Pinned, shards int) keyspace.ShardRange {
	if r := PinnedShards(pins); r.Narrow() {
		return r
	}
	return keyspace.AllShards(shards)
}

// WithShards returns sorted pins whose PinnedShards is r.
func WithShards(pins []Pinned, r keyspace.ShardRange) []Pinned {
	if PinnedShards(pins) == r {
		return pins
	}
	pins = lists.Filter(pins, func(p Pinned) bool { return !p.ofShards() })
	if r.Count > 0 {
		pins = append(pins, Pinned{shardCountPin, uint16(r.Count)}, Pinned{firstShardPin, uint16(r.First)})
	}
	return sorted(pins)
}

// parallelism reads that member, after the job's stages and sinks.
func (p *parser) parallelism(f strict.Pair) {
	if !f.Given() {
		return
	}
	switch {
	case migrate.Implied(f.Value): // unlike a file that says all, it asks for no rescale
		p.job.keepsShards = true
	case f.Value.Value == "auto":
	case f.Value.Value == "all":
		p.job.Plan.Parallelism = plan.AllShards
	case f.Value.ShortTag() != "!!int":
		p.Fail(f.Value, "auto, all or a number of shards", "parallelism is %s", strict.KindOf(f.Value))
	default:
		n, _ := p.Whole(f.Value, "parallelism", 1, plan.AllShards)
		p.job.Plan.Parallelism = int(n)
		if why := p.job.Plan.NeedsAllShards(); why != "" {
			p.Fail(f.Value, "no parallelism", "the job always runs on all shards, since %s", why)
		}
	}
}
