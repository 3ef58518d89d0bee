package progress

import (
	"bytes"
	"context"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	"github.com/watershed-db/watershed/region/jobs/switching"
	"github.com/watershed-db/watershed/region/jobs/workflow"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// Survey returns how far a job's generations are in this region. It fails until every shard has been told of the request's Lineage.
func (t *Tracker) Survey(ctx context.Context, in *peerv1.SurveyRequest) (*peerv1.SurveyResponse, error) {
	reg := t.Router.State(0).Catalog()
	l, ok := reg.Lineage(in.GetJob())
	if !ok || !bytes.Equal(l.At[:], in.GetLineage()) {
		return nil, status.Error(codes.Unavailable, "the region has not yet received the latest change to the job: try again")
	}
	out := &peerv1.SurveyResponse{}
	for _, g := range l.Generations {
		all := switching.Nowhere()
		all.WholeFrom = wholeFrom(reg, l, g.ID)
		shards := t.Router.ShardsOf(g.ID).Trackers()
		stands := t.AtLeaders(ctx, g.ID, shards)
		for _, id := range shards {
			// One state gives both the lineage and the extent. So even a deposed leader tells the truth: under a hold no watermark moves.
			stand := stands[id]
			if stand.GetExtent() == nil || !bytes.Equal(stand.GetLineage(), l.At[:]) {
				return nil, status.Errorf(codes.Unavailable, "shard %d has no leader, or has not yet received the latest change to the job: try again", id)
			}
			all = all.Merge(workflow.DecodeExtent(stand.GetExtent()))
		}
		out.Extents = append(out.Extents, workflow.EncodeExtent(all))
	}
	return out, nil
}

// wholeFrom returns Extent.WholeFrom for this region. If no generation has a source here, as without the topic, none lacks a record.
func wholeFrom(reg *catalog.Catalog, l catalog.Lineage, id crdt.GenerationID) int64 {
	from, decided := reg.WholeFrom(id)
	if _, reads := reg.WholeFrom(l.Serving().ID); reads && !decided {
		return switching.NotBegun
	}
	return from
}
