package audit

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"github.com/watershed-db/watershed/crdt"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// theLog is what a recount's cells and points are called in a report.
const theLog = "log"

// shardsAtOnce is how many shards one reading of the logs serves. Each needs a stream, and a connection carries only so many.
const shardsAtOnce = 256

// Recount has each origin's own region recount it, since only that one has its logs and its schema registry. abroad says that another
// region asks.
func (a *Auditor) Recount(ctx context.Context, in *watershedv1.AuditRequest, abroad bool, send Send) error {
	subjects, err := a.subjects(ctx, in)
	if err != nil {
		return err
	}
	var origins []crdt.RegionID
	for _, s := range subjects {
		if abroad && s.regional() {
			return errRegional
		}
		origins = append(origins, s.origins...)
	}
	slices.Sort(origins)
	return reporting(ctx, send, func(ctx context.Context, out *report) {
		for _, s := range subjects {
			if len(s.spec.Plan.Stages) > 1 && in.GetOrigin() == "" {
				out.gap(&watershedv1.AuditGap{Generation: s.name, Against: theLog, Reason: s.whyOnlyFirst()})
			}
		}
		var running sync.WaitGroup
		for _, origin := range slices.Compact(origins) {
			running.Go(func() {
				var err error
				switch {
				case origin == a.region.RegionID():
					err = a.recountHere(ctx, subjects, out)
				case slices.Contains(a.others(), origin):
					err = a.recountThere(ctx, origin, in, out)
				default:
					err = errors.New("the audit can't recompute the job's results from the input topics: the records came from a region that was removed from the deployment. Without --recount, the audit only compares the remaining regions")
				}
				if err != nil {
					out.gap(&watershedv1.AuditGap{Generation: in.GetName(), Origin: string(origin), Against: theLog, Reason: reason(err)})
				}
			})
		}
		running.Wait()
	})
}

func (a *Auditor) recountThere(ctx context.Context, origin crdt.RegionID, in *watershedv1.AuditRequest, out *report) error {
	in = proto.CloneOf(in)
	in.Origin = string(origin)
	ctx, end := context.WithCancel(ctx)
	defer end()
	try, cancel := context.WithTimeout(ctx, openWithin)
	defer cancel()
	var stream grpc.ServerStreamingClient[watershedv1.AuditResponse]
	var m, last *watershedv1.AuditResponse
	err := a.region.Calls.AtRegion(try, string(origin), func(try context.Context, there grpc.ClientConnInterface) error {
		ctx, cancel := context.WithCancel(ctx)
		return begin(try, cancel, func() (err error) {
			if stream, err = watershedv1.NewAuditServiceClient(there).Recount(ctx, in); err == nil {
				m, err = stream.Recv()
			}
			return err
		})
	})
	for ; err == nil; m, err = stream.Recv() {
		out.total.Add(m.GetTotal() - last.GetTotal())
		out.done.Add(m.GetDone() - last.GetDone())
		last = m
	}
	if !errors.Is(err, io.EOF) || last.GetReport() == nil {
		return fmt.Errorf("the records' region of origin does not respond to the recount request: %w", err)
	}
	out.merge(last.GetReport())
	return nil
}

func (a *Auditor) recountHere(ctx context.Context, subjects []*subject, out *report) error {
	if a.o.Logs == nil {
		return errors.New("the audit can't recompute the job's results on this node: it has no access to the input topics. Run the audit without --recount to compare only the regions' state")
	}
	select {
	case a.recounting <- struct{}{}:
		defer func() { <-a.recounting }()
	case <-ctx.Done():
		return ctx.Err()
	}
	for _, s := range subjects {
		for shards := range slices.Chunk(s.shards.IDs(), shardsAtOnce) {
			c := &recount{Auditor: a, subject: s, out: out, above: crdt.MinTime}
			if err := errors.Join(c.run(ctx, shards), a.Clean()); err != nil {
				out.gap(c.gap(reason(err)))
			}
		}
	}
	return nil
}

// Clean deletes the store of a recount. One stays behind if the node is killed.
func (a *Auditor) Clean() error { return os.RemoveAll(a.o.Dir) }

func (s *subject) whyOnlyFirst() string {
	if s.regional() {
		return "only its first stage is recounted"
	}
	return "its later stages are made of the logs of all regions, so only the first is recounted"
}
