package workflow

import (
	"cmp"
	"context"
	"slices"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/base/config"
	"github.com/watershed-db/watershed/region/wan/peer"
)

// resyncAtOnce is how many shards are told at a time.
const resyncAtOnce = 16

// ResyncRegion lets a region take the other regions' states without proof that its present points lie on their histories.
// It changes nothing unless some shard waits for such a proof.
func (w *Runner) ResyncRegion(ctx context.Context, in *watershedv1.ResyncRegionRequest) (*watershedv1.ResyncRegionResponse, error) {
	if !slices.ContainsFunc(w.Holders(), func(r config.Region) bool { return r.Name == in.GetRegion() }) {
		return nil, status.Errorf(codes.NotFound, "there is no region %q that stores data; `watershed region list` lists the regions", in.GetRegion())
	}
	return AtRegion(ctx, w, in.GetRegion(), in, watershedv1.ClusterServiceClient.ResyncRegion, w.resync)
}

func (w *Runner) resync(ctx context.Context, _ *watershedv1.ResyncRegionRequest) (*watershedv1.ResyncRegionResponse, error) {
	out, shards := &watershedv1.ResyncRegionResponse{}, w.Calls.OwnRegion(ctx).GetShards()
	for _, s := range shards {
		if slices.ContainsFunc(s.GetLag(), func(l *watershedv1.PeerLag) bool { return l.GetUnproved() != "" }) {
			out.Shards = append(out.Shards, s.GetShard())
		}
	}
	if len(out.Shards) == 0 {
		return out, nil
	}
	// All shards and jobs are told, since some may not have been refused yet.
	var failed error
	for _, a := range Each(shards, resyncAtOnce, func(s *watershedv1.Shard) (struct{}, error) {
		return struct{}{}, w.waiveProof(ctx, keyspace.ShardID(s.GetShard()))
	}) {
		failed = cmp.Or(failed, a.Err)
	}
	return out, failed
}

// waiveProof gives up the proof of a shard's present points.
func (w *Runner) waiveProof(ctx context.Context, id keyspace.ShardID) error {
	for _, j := range w.catalog().Jobs() {
		at, err := w.Router.Points(ctx, id, j.Generation)
		if err != nil {
			return err
		}
		origins := map[crdt.RegionID]crdt.Frontier{}
		for src, p := range at.Points {
			if origins[src.Region] == nil {
				origins[src.Region] = crdt.Frontier{}
			}
			origins[src.Region][src] = p
		}
		for origin, points := range origins {
			for number := 0; ; number++ { // the shard refuses a number that an earlier resync has taken
				res, err := w.Router.Propose(ctx, id, peer.Waiver(j.Generation, origin, number, points))
				if err != nil {
					return err
				}
				if res.Code.Accepted() {
					break
				}
			}
		}
	}
	return nil
}
