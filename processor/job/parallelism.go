package job

import (
	"math"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/plan"
)

// The catalog pins a generation's range of shards beside its versions, so the range gets wherever the job's file does. These two pins
// hold numbers in place of versions. A generation without them runs on all shards.
const (
	firstShardPin = "shards.first"
	shardCountPin = "shards.count"
)

// maxParallelism is the most that a pin can hold.
const maxParallelism = math.MaxUint16

func (p Pinned) ofShards() bool { return p.Name == firstShardPin || p.Name == shardCountPin }

// PinnedShards returns the range that some pins record, or the zero one, for Watershed's own packages. In a command for the catalog,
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

// ShardsOf returns the range of a generation in a deployment with that many shards, for Watershed's own packages.
func ShardsOf(pins []Pinned, shards int) keyspace.ShardRange {
	if r := PinnedShards(pins); r.Narrow() {
		return r
	}
	return keyspace.AllShards(shards)
}

// WithShards returns sorted pins whose PinnedShards is r, for Watershed's own packages.
func WithShards(pins []Pinned, r keyspace.ShardRange) []Pinned {
	if PinnedShards(pins) == r {
		return pins
	}
	pins = lists.Filter(pins, func(p Pinned) bool { return !p.ofShards() })
	if r.Count > 0 {
		pins = append(pins, Pinned{shardCountPin, uint16(r.Count)}, Pinned{firstShardPin, uint16(r.First)})
		slices.SortStableFunc(pins, func(a, b Pinned) int { return strings.Compare(a.Name, b.Name) })
	}
	return pins
}

// parallelism reads that member, after the job's stages and sinks.
func (p *parser) parallelism(f strict.Pair) {
	if !f.Given() {
		return
	}
	n, _ := p.Whole(f.Value, "parallelism", 1, maxParallelism)
	p.job.parallelism = int(n)
	outline := plan.Plan{Fold: p.job.Fold, Emit: p.job.Emit}
	if why := outline.NeedsAllShards(); why != "" {
		p.Fail(f.Value, "no parallelism", "the job always runs on all shards, since %s", why)
	}
}
