package switches

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/jepsen/internal/catalog"
	"github.com/watershed-db/watershed/jepsen/internal/stage"
	"github.com/watershed-db/watershed/jepsen/internal/tables"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

const (
	// pause is the mean time between two calls of the operator.
	pause = 400 * time.Millisecond
	// patience bounds a call. Now and then the operator gives up at once, as by Ctrl-C.
	patience, impatience = 15 * time.Second, 30 * time.Millisecond
	// maxVersions bounds the load: replaced generations go on reading.
	maxVersions = 6
)

// operator replaces the job again and again, each step through a random region.
type operator struct {
	job     *job
	callers []tables.Caller
	random  *rand.Rand
	stage   *stage.Stage
	// forward says that it only switches at the next window, and asks all regions.
	forward bool
	began   int64 // event time

	lineage  catalog.Lineage
	versions int      // made so far
	switched int      // switches that were acknowledged
	calls    []string // for people
}

func (o *operator) run(ctx context.Context) {
	for clock.Sleep(ctx, time.Duration(o.random.Int64N(int64(2*pause)))) {
		_ = o.step(ctx) // it is among the calls, and faults excuse it
	}
}

// step does what comes next for the job as one region has it.
func (o *operator) step(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	c := o.callers[o.random.IntN(len(o.callers))]
	shown, err := c.ShowJobBriefly(ctx, o.job.Name)
	if err != nil {
		return err
	}
	serving, err := versionOf(shown.GetJob().GetFile())
	if err != nil {
		return err
	}
	l := shown.GetJob().GetLineage()
	if l == nil {
		return errors.New("the node has yet to be upgraded")
	}
	newest := l.GetGenerations()[len(l.GetGenerations())-1].GetName()
	switch {
	case newest != l.GetTimeline()[len(l.GetTimeline())-1].GetGeneration():
		return o.switchTo(ctx, c, &watershedv1.SwitchRequest{To: newest})
	case !o.forward && len(l.GetGenerations()) > 1 && o.random.IntN(3) == 0:
		return o.switchTo(ctx, c, &watershedv1.SwitchRequest{Undo: true})
	case o.versions < maxVersions || o.switched == 0:
		return o.replay(ctx, c, serving)
	}
	return nil
}

func (o *operator) replay(ctx context.Context, c tables.Caller, serving version) error {
	next := version{number: o.versions + 1, filter: o.versions + 1}
	in := &watershedv1.ReplayRequest{Name: o.job.Name, FileName: "job.yaml", FromMs: new(int64(math.MinInt64))}
	if !o.forward && o.random.IntN(3) == 0 { // regions take whole copies of it, after which rows may repeat
		next.filter, in.FromMs = serving.filter, nil
	}
	o.versions, in.File = next.number, o.job.file(next)
	out, err := o.lineage.Replay(ctx, o.stage, c.Client, in)
	o.note(c, fmt.Sprintf("replay %+v", next), out.GetGeneration(), err)
	return err
}

func (o *operator) switchTo(ctx context.Context, c tables.Caller, in *watershedv1.SwitchRequest) error {
	in.Name = o.job.Name
	if o.random.IntN(3) == 0 {
		in.KeepMs = new(int64(o.random.IntN(2000)))
	}
	if !o.forward && !in.Undo && o.job.window != global {
		switch o.random.IntN(4) {
		case 0:
			in.AfterMs = new(int64(math.MinInt64))
		case 1, 2:
			unit := o.job.events.Unit.Milliseconds()
			in.AfterMs = new((o.began + o.random.Int64N(o.job.events.Now()-o.began+1)) / unit * unit)
		}
	}
	if other := o.callers[o.random.IntN(len(o.callers))]; !o.forward && other.Place != c.Place && o.random.IntN(2) == 0 && o.isSafe(ctx, in.To) {
		in.Without = []string{other.Place}
	}
	if o.random.IntN(8) == 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, impatience)
		defer cancel()
	}
	in.Force = o.job.window == session // the versions have other filters, though only of whole keys
	out, err := o.lineage.Switch(ctx, o.stage, c.Client, in)
	if out.GetChanged() {
		o.switched++
	}
	o.note(c, fmt.Sprint("switch ", in), fmt.Sprint("after ", out.GetAfterMs(), ", ", out.GetLineage().GetTimeline()), err)
	return err
}

// isSafe reports whether a generation outlives a takeover. Without a quorum for the catalog, one that only a lost owner knew is gone
// with its entry, and nobody can retract its rows.
func (o *operator) isSafe(ctx context.Context, name string) bool {
	if o.stage.QuorumCatalogSince() == 0 {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	return name == "" || !slices.ContainsFunc(o.callers, func(c tables.Caller) bool {
		_, err := c.ShowJobBriefly(ctx, name)
		return err != nil
	})
}

func (o *operator) note(c tables.Caller, call, answer string, err error) {
	if err != nil {
		answer = err.Error()
	}
	o.calls = append(o.calls, fmt.Sprintf("%.2f s in %s: %s: %s", o.stage.Journal.Now().Seconds(), c.Place, call, answer))
}
