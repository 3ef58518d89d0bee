// Package progress measures how far the generations of a job have come in this region: the extents that a switch compares, the copy
// that a generation begins as, and whether a replay has caught up. It changes nothing.
package progress

import (
	"context"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	regionv1 "github.com/watershed-db/watershed/proto/watershed/region/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/raft/router"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// Stands holds the answers of the shards' leaders. A shard whose leader has not answered is missing.
type Stands = map[keyspace.ShardID]*regionv1.StandResponse

// Tracker asks the shards of this region how far they are.
type Tracker struct {
	Region string
	Router *router.Router
	// AtLeaders asks the leaders of some shards about a generation, without its points.
	AtLeaders func(context.Context, crdt.GenerationID, []keyspace.ShardID) Stands
	// Elsewhere asks the leaders of a generation's shards of which this node has no replica, with its points.
	Elsewhere func(context.Context, crdt.GenerationID) Stands
	// Sources returns how far all shards have come in each source of a generation.
	Sources func(catalog.Entry, []*shard.State, Stands) []*watershedv1.JobSource
}
