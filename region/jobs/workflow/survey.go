package workflow

import (
	"context"
	"fmt"
	"slices"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/job"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	"github.com/watershed-db/watershed/region/base/config"
	"github.com/watershed-db/watershed/region/jobs/switching"
	"github.com/watershed-db/watershed/region/raft/router"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// surveyWithin bounds the wait for the regions' answers, and so a hold.
const surveyWithin = 5 * time.Second

// asked lists the regions that take part in a switch. Each one that runs the job does: it answers queries, and may own any shard next.
func (w *Runner) asked(l catalog.Lineage, without []crdt.RegionID) []config.Region {
	g := w.Router.State(0).Generation(l.Serving().ID)
	return slices.DeleteFunc(w.Holders(), func(r config.Region) bool {
		if g.Regional() && !g.Plan.Scope.RunsIn(crdt.RegionID(r.Name)) {
			return true
		}
		return slices.Contains(without, crdt.RegionID(r.Name))
	})
}

// askRegions returns the answers of all regions that take part in a switch, or a refusal that names one which has given none.
func askRegions[T any](ctx context.Context, w *Runner, l catalog.Lineage, without []crdt.RegionID,
	ask func(context.Context, grpc.ClientConnInterface) (T, error),
) ([]config.Region, []T, error) {
	asking, cancel := context.WithTimeout(ctx, surveyWithin)
	defer cancel()
	regions := w.asked(l, without)
	if len(regions) == 0 {
		return nil, nil, refuse("no region that runs job %s is left to take part", l.Job)
	}
	answers := Each(regions, All, func(r config.Region) (answer T, err error) {
		for {
			err = w.Calls.AtRegion(asking, r.Name, func(ctx context.Context, there grpc.ClientConnInterface) (err error) {
				answer, err = ask(ctx, there)
				return err
			})
			if !router.Temporary(err) || !clock.Sleep(asking, askEvery) {
				return answer, err
			}
		}
	})
	for i, a := range answers {
		switch name := regions[i].Name; {
		case a.Err == nil:
		case ctx.Err() != nil:
			return nil, nil, ctx.Err()
		case l.Rescaling():
			return nil, nil, refuse("an answer of region %s", name)
		case name == w.Region:
			return nil, nil, refuse("region %s does not answer (%s): switch later", name, status.Convert(a.Err).Message())
		default:
			return nil, nil, refuse("region %s does not answer (%s): switch later, or use --without %[1]s", name, status.Convert(a.Err).Message())
		}
	}
	return regions, values(answers), nil
}

func refuse(format string, args ...any) error {
	return status.Errorf(codes.FailedPrecondition, format, args...)
}

// survey asks the regions how far a job is under a Lineage.
func (w *Runner) survey(ctx context.Context, l catalog.Lineage, without []crdt.RegionID) (v switching.View, err error) {
	in := &peerv1.SurveyRequest{Hello: w.hello(), Job: l.Job, Lineage: l.At[:]}
	regions, answers, err := askRegions(ctx, w, l, without, func(ctx context.Context, there grpc.ClientConnInterface) (*peerv1.SurveyResponse, error) {
		return w.surveyAt(ctx, there, in)
	})
	if err != nil {
		return v, err
	}
	if v, err = w.emptyView(l); err != nil {
		return v, err
	}
	for i, answer := range answers {
		if len(answer.GetExtents()) != len(v.Generations) {
			return v, fmt.Errorf("region %s reports %d versions of job %s, but region %s knows %d; try again", regions[i].Name, len(answer.GetExtents()), l.Job, w.Region, len(v.Generations))
		}
		for k, m := range answer.GetExtents() {
			v.Generations[k].Extent = v.Generations[k].Merge(DecodeExtent(m))
		}
	}
	return v, nil
}

func (w *Runner) surveyAt(ctx context.Context, there grpc.ClientConnInterface, in *peerv1.SurveyRequest) (*peerv1.SurveyResponse, error) {
	if there == nil {
		return w.Calls.OwnSurvey(ctx, in)
	}
	return peerv1.NewPeerServiceClient(there).Survey(ctx, in)
}

// emptyView returns the View to which no region has added yet.
func (w *Runner) emptyView(l catalog.Lineage) (switching.View, error) {
	v, reg := switching.View{Lineage: l, PreviousFormat: w.Router.State(0).Format < format.Newest}, w.catalog()
	for _, g := range l.Generations {
		e, _ := reg.Job(g.Name)
		if e.Generation != g.ID {
			return v, status.Errorf(codes.Aborted, "generation %s (a version of the job) was deleted while the operation was running: check the remaining versions with `watershed job show %s`, and try again", g.Label(), l.Job)
		}
		j, err := job.Load(e.Name, e.File, e.Pinned)
		if err != nil {
			return v, err
		}
		v.Generations = append(v.Generations, switching.Generation{Generation: g, Extent: switching.Nowhere(), Job: j, Shards: job.ShardsOf(e.Pinned, w.Shards)})
	}
	return v, nil
}

// EncodeExtent returns an Extent as nodes send it.
func EncodeExtent(x switching.Extent) *peerv1.Extent {
	return &peerv1.Extent{Closed: x.Closed, Watermark: x.Watermark, Final: x.Final, Horizon: x.Horizon, WholeFrom: x.WholeFrom, Folded: x.Folded,
		Due: x.Due, Shown: x.Shown, Sent: x.Sent, Senders: x.Senders, Lacks: lists.Map(x.Lacks, encodeLack),
		Read: lists.Map(x.Read, encodeOffset), Newest: x.Newest, Short: x.Short, Conversions: lists.Map(x.Conversions, encodeConversion),
		WaitsFor: x.WaitsFor, Times: lists.Map(x.Times, encodeTimes), Unread: x.Unread, LowestEpoch: x.LowestEpoch, HighestEpoch: x.HighestEpoch,
		Batches: x.Batches, Computing: x.Computing}
}

func encodeTimes(t catalog.StopTimes) *peerv1.StopTimes {
	return &peerv1.StopTimes{Region: string(t.Region), Watermark: t.Watermark, Partial: t.Partial, Expired: t.Expired}
}

func decodeTimes(m *peerv1.StopTimes) catalog.StopTimes {
	return catalog.StopTimes{Region: crdt.RegionID(m.GetRegion()), Watermark: m.GetWatermark(), Partial: m.GetPartial(), Expired: m.GetExpired()}
}

func encodeConversion(c switching.Conversion) *peerv1.Conversion {
	return &peerv1.Conversion{Origin: string(c.Origin), Shards: c.Shards, Continued: c.Continued, Failures: c.Failures}
}

func decodeConversion(m *peerv1.Conversion) switching.Conversion {
	return switching.Conversion{Origin: crdt.RegionID(m.GetOrigin()), Shards: m.GetShards(), Continued: m.GetContinued(), Failures: m.GetFailures()}
}

func encodeOffset(at catalog.LogOffset) *peerv1.LogOffset {
	return &peerv1.LogOffset{Region: string(at.Log.Region), Topic: at.Log.Topic, Partition: at.Log.Partition, Incarnation: at.Log.Incarnation, Offset: at.Offset}
}

func decodeOffset(m *peerv1.LogOffset) catalog.LogOffset {
	log := crdt.Source{Region: crdt.RegionID(m.GetRegion()), Topic: m.GetTopic(), Partition: m.GetPartition(), Incarnation: m.GetIncarnation()}
	return catalog.LogOffset{Log: log, Offset: m.GetOffset()}
}

func encodeLack(l switching.Lack) *peerv1.Lack {
	return &peerv1.Lack{Of: l.Of[:], Region: string(l.Region), Cause: uint32(l.Cause), Coming: l.Coming, Log: l.Log, Offset: l.Offset, Until: l.Until}
}

func decodeLack(m *peerv1.Lack) switching.Lack {
	l := switching.Lack{Region: crdt.RegionID(m.GetRegion()), Cause: switching.Cause(m.GetCause()), Coming: m.GetComing(),
		Log: m.GetLog(), Offset: m.GetOffset(), Until: m.GetUntil()}
	copy(l.Of[:], m.GetOf())
	return l
}

// DecodeExtent reverses EncodeExtent.
func DecodeExtent(m *peerv1.Extent) switching.Extent {
	return switching.Extent{Closed: m.GetClosed(), Watermark: m.GetWatermark(), Final: m.GetFinal(), Horizon: m.GetHorizon(),
		Due: m.GetDue(), WholeFrom: m.GetWholeFrom(), Folded: m.GetFolded(), Shown: m.GetShown(), Sent: m.GetSent(), Senders: m.GetSenders(),
		Lacks: lists.Map(m.GetLacks(), decodeLack), Read: lists.Map(m.GetRead(), decodeOffset), Newest: m.GetNewest(), Short: m.GetShort(),
		Conversions: lists.Map(m.GetConversions(), decodeConversion),
		WaitsFor:    m.GetWaitsFor(), Times: lists.Map(m.GetTimes(), decodeTimes), Unread: m.GetUnread(),
		LowestEpoch: m.GetLowestEpoch(), HighestEpoch: m.GetHighestEpoch(), Batches: m.GetBatches(), Computing: m.GetComputing()}
}
