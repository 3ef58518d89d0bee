package workflow

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/phrases"
	"github.com/watershed-db/watershed/keyspace"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	"github.com/watershed-db/watershed/region/base/config"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/verdict"
)

// This file makes the regions agree on records that crash their processor; region/shard/verdict has the rules.

const (
	// hearEvery is the pause between two looks for cases, and hearWithin bounds the work on one.
	hearEvery, hearWithin = 500 * time.Millisecond, 20 * time.Second
	// hearAgain is the pause after a look that left something undone.
	hearAgain = 3 * time.Second
)

// Suspects knows the records that the region's workers have found to end their processors; coordinator.Coordinator is one.
type Suspects interface {
	// Suspects lists them as cases to open.
	Suspects() []catalog.Verdict
	// Undecided is told why records are not decided yet, by generation.
	Undecided(map[crdt.GenerationID][]string)
}

// KeepVerdicts opens a case for each suspect, and decides all open cases, whoever opened them. It is a task of shard 0's leader.
func (w *Runner) KeepVerdicts(ctx context.Context, workers Suspects) {
	for pause := hearEvery; clock.Sleep(ctx, pause); {
		undecided := map[crdt.GenerationID][]string{}
		try := func(v catalog.Verdict, step func(context.Context, catalog.Verdict) error) {
			trying, cancel := context.WithTimeout(ctx, hearWithin)
			defer cancel()
			if err := step(trying, v); err != nil {
				undecided[v.Generation] = append(undecided[v.Generation],
					fmt.Sprintf("record %s@%d ends its processor, and is not passed over yet: %s", v.Source, v.Offset, status.Convert(err).Message()))
			}
		}
		for _, v := range workers.Suspects() {
			try(v, w.openCase)
		}
		for _, v := range w.catalog().Verdicts() {
			if v.Finding == catalog.Open {
				try(v, w.decideCase)
			}
		}
		if workers.Undecided(undecided); len(undecided) > 0 {
			pause = hearAgain
		} else {
			pause = hearEvery
		}
	}
}

// openCase enters a case, but only if it can be decided at once: while it is open, shards refuse the record even if the function answers it.
func (w *Runner) openCase(ctx context.Context, v catalog.Verdict) error {
	v.Time = time.Now().UnixMilli()
	if err := w.catalog().AdmitVerdict(v); errors.Is(err, catalog.NoChange{}) {
		return nil
	} else if err != nil {
		return err
	}
	regions := w.Holders()
	answering := w.answering(ctx, regions)
	for _, r := range regions {
		if !slices.ContainsFunc(answering, func(x config.Region) bool { return x.Name == r.Name }) {
			return fmt.Errorf("every region must agree to skip a record that crashes the UDF process, and region %s does not respond. This is retried automatically", r.Name)
		}
	}
	_, err := w.enterVerdict(ctx, v)
	return err
}

// enterVerdict reports whether it was this call that entered the verdict.
func (w *Runner) enterVerdict(ctx context.Context, v catalog.Verdict) (entered bool, err error) {
	result, err := w.Submit(ctx, &catalog.EnterVerdict{Verdict: v})
	if err == nil && !result.Code.Accepted() {
		err = errors.New(result.Reason)
	}
	return err == nil && result.Code == shard.Applied, err
}

// decideCase asks every region where its shards stand, and enters the finding.
func (w *Runner) decideCase(ctx context.Context, v catalog.Verdict) error {
	reg, regions := w.catalog(), w.Holders()
	var points []crdt.Point
	for i, a := range Each(regions, All, func(r config.Region) ([]catalog.ShardPoint, error) {
		answer, err := w.holdAt(ctx, r.Name, catalog.LogOf(v.Source), &peerv1.HoldLogRequest{Hear: v.Case[:]})
		if err != nil {
			return nil, err
		}
		return decodeStands(answer.GetEnds())
	}) {
		if a.Err != nil {
			return fmt.Errorf("every region must agree to skip a record that crashes the UDF process, and region %s has not agreed yet: %s. This is retried automatically", regions[i].Name, status.Convert(a.Err).Message())
		}
		for _, s := range a.Value {
			points = append(points, s.Point)
		}
	}
	v.Finding = verdict.Decide(reg, v, points)
	entered, err := w.enterVerdict(ctx, v)
	if entered {
		w.Logger.Warn("the regions have agreed on a record that ends its processor", "source", v.Source, "offset", v.Offset,
			"finding", v.Finding.String(), "reason", phrases.ForLog(w.Logger, v.Reason))
	}
	return err
}

// reportCase is this region's part in deciding a case, which the id of its entry names. It tells every shard of the case, and then returns where the
// shards stand in the record's source.
func (w *Runner) reportCase(ctx context.Context, id []byte, from *uint32) (*peerv1.HoldLogResponse, error) {
	if len(id) != len(crdt.GenerationID{}) {
		return nil, status.Error(codes.InvalidArgument, "malformed request from another region to skip a record that crashes a UDF: the id of the proposal has the wrong length. If this repeats, report a bug")
	}
	var tell *catalog.TellVerdicts
	if !w.awaitCatalog(ctx, func(r *catalog.Catalog) bool {
		tell = new(catalog.TellVerdicts)
		tell.Fill(r, r.ChangedAt(catalog.VerdictEntered))
		return r.PositionOf(crdt.GenerationID(id)) > 0
	}) {
		return nil, status.Error(codes.Unavailable, "this region has not yet received the proposal to skip a record that crashes the UDF process: try again")
	}
	i := slices.IndexFunc(tell.Verdicts, func(v catalog.Verdict) bool { return v.Case == crdt.GenerationID(id) })
	if i < 0 {
		return nil, status.Error(codes.NotFound, "the record that crashed the UDF process no longer needs to be skipped: its job no longer exists")
	}
	v := tell.Verdicts[i]
	return w.stopShards(ctx, from, tell, func(id keyspace.ShardID) ([]catalog.ShardPoint, error) {
		at, err := w.Router.Points(ctx, id, v.Generation) // a shard that does not know the source has taken nothing of it
		return []catalog.ShardPoint{{Shard: id, Generation: v.Generation, SourcePoint: crdt.SourcePoint{Source: v.Source, Point: at.Points[v.Source]}}}, err
	})
}

// Skip lets a generation go past the records that halt one of its sources, up to and including an offset. It returns the regions that
// have yet to hear of it.
func (w *Runner) Skip(ctx context.Context, id crdt.GenerationID, s crdt.Source, offset int64) (missing []string, _ error) {
	if raised, _ := w.Raised(ctx); !raised {
		return nil, ErrNotRaised
	}
	result, err := w.Submit(ctx, &catalog.EnterVerdict{Verdict: catalog.NewSkip(id, s, offset, time.Now().UnixMilli())})
	if err != nil {
		return nil, err
	}
	if !result.Code.Accepted() {
		return nil, status.Error(codes.FailedPrecondition, result.Reason)
	}
	_, missing = w.AwaitEntry(ctx, func(r *catalog.Catalog) uint64 {
		if r.SkipsBelow(id, s) <= offset {
			return 0
		}
		return r.Position()
	})
	return missing, nil
}
