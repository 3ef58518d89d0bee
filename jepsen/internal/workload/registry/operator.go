package registry

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/catalog"
	"github.com/watershed-db/watershed/jepsen/internal/cluster"
	"github.com/watershed-db/watershed/jepsen/internal/journal"
	"github.com/watershed-db/watershed/jepsen/internal/stage"
	"github.com/watershed-db/watershed/jepsen/internal/stream"
	"github.com/watershed-db/watershed/jepsen/internal/tables"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

const (
	tableFile = "name: %s\ntype: counter\n"
	tableKey  = "k"

	// Each region's operator pauses for so long, times the number of regions.
	pause = 200 * time.Millisecond
	// patience bounds a command, and glance a look at a job.
	patience, glance = 10 * time.Second, time.Second
	// Each operator keeps so many jobs and tables. A job costs the nodes work, and a table does not.
	keptJobs, keptTables = 2, 8
)

// errAbsent makes the outcome of a delete unknown if that has found nothing: a late try may still apply it.
var errAbsent = errors.New("it does not exist")

// operator changes the catalog through one region. It repeats only commands whose outcome is unknown.
type operator struct {
	tables.Caller
	stage  *stage.Stage
	random *rand.Rand
	all    []tables.Caller // of each region
	topics []*stream.Topic // each has one job at a time
	items  []*item
}

func (o *operator) run(ctx context.Context) {
	for clock.Sleep(ctx, time.Duration(o.random.Int64N(2*int64(pause)*int64(len(o.all))))) {
		within, cancel := context.WithTimeout(context.WithoutCancel(ctx), patience)
		if o.random.IntN(3) == 0 {
			o.changeTables(within)
		} else {
			o.changeJob(within, o.topics[o.random.IntN(len(o.topics))])
		}
		cancel()
	}
}

// live returns the items that read a topic, or the tables for nil.
func (o *operator) live(topic *stream.Topic) []*item {
	return lists.Filter(o.items, func(i *item) bool { return i.topic == topic && !i.gone })
}

func (o *operator) newItem(topic *stream.Topic) *item {
	i := &item{name: fmt.Sprintf("%s-%s-%d", prefix, o.Place, len(o.items)), topic: topic, serving: 1}
	o.items = append(o.items, i)
	return i
}

// give gives a command that must succeed whenever the deployment is whole.
func (o *operator) give(h *history, what string, leaves catalog.Effect[state], call func() (response, error)) (acknowledged bool) {
	begin, outcome := o.stage.Journal.Now(), journal.Unknown
	err := h.Give(o.stage, what, leaves, call)
	if err == nil || errors.Is(err, errAbsent) {
		outcome = journal.OK
	}
	o.stage.Journal.Record("changes of jobs and tables in "+o.Place, begin, outcome)
	return outcome == journal.OK
}

// epochOf returns the epoch with which an id begins, in the formats that have no quorum for the catalog.
func epochOf(id []byte) uint64 {
	var padded [8]byte
	copy(padded[:], id)
	return binary.BigEndian.Uint64(padded[:])
}

// saw notes the ids in a response about an item, and returns the first one's epoch.
func (i *item) saw(ids ...[]byte) (epoch uint64) {
	i.ids = append(i.ids, lists.Filter(ids, func(id []byte) bool { return id != nil })...)
	if len(i.ids) == 0 {
		return 0
	}
	return epochOf(i.ids[0])
}

func (i *item) sawLineage(l *watershedv1.Lineage) (epoch uint64) {
	return i.saw(lists.Map(l.GetGenerations(), (*watershedv1.Generation).GetId)...)
}

func (o *operator) changeTables(ctx context.Context) {
	if live := o.live(nil); len(live) > keptTables || len(live) > 0 && o.random.IntN(4) == 0 {
		o.delete(ctx, live[o.random.IntN(len(live))])
		return
	}
	i := o.newItem(nil)
	if o.give(&i.existence, "apply", state.exists, func() (response, error) {
		out, err := o.ApplyTable(ctx, "table.yaml", fmt.Appendf(nil, tableFile, i.name))
		return response{Changed: true, Missing: out.GetMissing(), Epoch: i.saw(out.GetTable().GetId())}, err
	}) {
		ctx, cancel := context.WithTimeout(ctx, glance)
		defer cancel()
		i.increment = journal.Op{Begin: o.stage.Journal.Now()}
		i.increment.Outcome = tables.Outcome(o.Table(i.name).Increment(ctx, tableKey, 1))
		i.increment.End = o.stage.Journal.Now()
	}
}

func (o *operator) delete(ctx context.Context, i *item) {
	i.deleting = true
	i.gone = o.give(&i.existence, "delete", i.isDeleted, func() (response, error) {
		var out interface {
			GetExisted() bool
			GetMissing() []string
		}
		var err error
		if i.topic != nil {
			out, err = o.DeleteJob(ctx, i.name)
		} else {
			out, err = o.DropTable(ctx, i.name)
		}
		if err == nil && !out.GetExisted() {
			err = errAbsent
		}
		return response{Changed: true, Missing: out.GetMissing(), Epoch: i.saw()}, err
	})
}

// changeJob does what comes next for the job of a topic.
func (o *operator) changeJob(ctx context.Context, topic *stream.Topic) {
	live := o.live(topic)
	if len(live) == 0 {
		o.applyJob(ctx, o.newItem(topic))
		return
	}
	switch i := live[0]; {
	case i.deleting, o.random.IntN(8) == 0:
		o.delete(ctx, i)
	case !i.existence.Last().Acknowledged:
		o.applyJob(ctx, i)
	case o.stage.Formats[0] < rescaleFormat:
	case i.untouched && !o.trim(ctx, i) && o.random.IntN(3) > 0: // it gets more time to read
	default:
		i.untouched = false
		o.changeRunningJob(ctx, i)
	}
}

func (o *operator) applyJob(ctx context.Context, i *item) {
	i.untouched = o.give(&i.existence, "apply", state.exists, func() (response, error) {
		out, err := o.ApplyJob(ctx, "job.yaml", i.file(1, o.stage.Formats[0]))
		return response{Changed: true, Missing: out.GetMissing(), Epoch: i.saw(out.GetJob().GetGeneration())}, err
	})
	if i.untouched {
		for range historyRecords {
			i.topic.Produce(o.Place, 0, i.record(), time.Time{})
		}
	}
}

// changeRunningJob lets a pause, a replacement or a rescale end before it begins another, so that each has one effect.
func (o *operator) changeRunningJob(ctx context.Context, i *item) {
	rate, rescale := i.rate.Last(), i.parallelism.Last()
	switch choice := o.random.IntN(3); {
	case rate.What == "pause" && o.random.IntN(2) == 0: // it stays paused for a while
	case rate.What == "pause", rate.What == "resume" && !rate.Acknowledged:
		o.setRate(ctx, i, "resume", nil)
	case i.next != "":
		o.switchJob(ctx, i)
	case i.replay.Last().What != "" && !i.replay.Last().Acknowledged:
		o.replayJob(ctx, i)
	case rescale.What != "" && !rescale.Acknowledged:
		o.rescale(ctx, i)
	case rescale.Acknowledged && !o.isRescaled(ctx, i):
	case choice == 0 && i.serving < maxVersion && rescale.What == "": // a file would set the parallelism back
		o.replayJob(ctx, i)
	case choice == 1 && rescale.What == "" && o.stage.Cluster.Shards >= widened:
		o.rescale(ctx, i)
	default:
		o.setRate(ctx, i, "pause", new(int64(0)))
	}
}

func (o *operator) setRate(ctx context.Context, i *item, what string, rate *int64) {
	_ = i.rate.Give(o.stage, what, func(s state) bool { return s.paused == (rate != nil) }, func() (response, error) { // the history has the outcome
		out, err := o.SetRate(ctx, &watershedv1.SetRateRequest{Name: i.name, Rate: rate})
		return response{Changed: out.GetChanged(), Missing: out.GetMissing(), Epoch: i.saw()}, err
	})
}

func (o *operator) replayJob(ctx context.Context, i *item) {
	version := i.serving + 1
	_ = i.replay.Give(o.stage, fmt.Sprint("the replay of version ", version), nil, func() (response, error) { // the history has the outcome
		out, err := o.ReplayJob(ctx, &watershedv1.ReplayRequest{FileName: "job.yaml", File: i.file(version, o.stage.Formats[0]), IfChanged: true})
		i.next = out.GetGeneration()
		id := catalog.Generations(out.GetLineage().GetGenerations()).Named(i.next)
		return response{Changed: out.GetBegun(), Missing: out.GetMissing(), Epoch: i.sawLineage(out.GetLineage()),
			Leaves: func(s state) bool { return s.version >= version || s.generations.Has(id) }}, err
	})
}

// switchJob does not wait for regions that are down, nor now and then for any other.
func (o *operator) switchJob(ctx context.Context, i *item) {
	version, hurried := i.serving+1, o.random.IntN(2) == 0
	without := lists.Filter(o.stage.Cluster.DataRegions(), func(r *cluster.Region) bool {
		return r.Name != o.Place && (hurried || !slices.ContainsFunc(r.Nodes, (*cluster.Node).Runs))
	})
	in := &watershedv1.SwitchRequest{Name: i.name, To: i.next, Without: cluster.Names(without), KeepMs: new(o.random.Int64N(2000))}
	err := i.version.Give(o.stage, fmt.Sprint("the switch to version ", version), func(s state) bool { return s.version == version }, func() (response, error) {
		out, err := o.SwitchJob(ctx, in)
		return response{Changed: out.GetChanged(), Missing: out.GetMissing(), Epoch: i.saw()}, err
	})
	if err == nil {
		i.serving, i.next = version, ""
	}
}

func (o *operator) rescale(ctx context.Context, i *item) {
	leaves := func(s state) bool { return s.parallelism == widened || s.gaveUp }
	_ = i.parallelism.Give(o.stage, "the rescale", leaves, func() (response, error) { // the history has the outcome
		out, err := o.RescaleJob(ctx, &watershedv1.RescaleRequest{Name: i.name, Parallelism: widened})
		return response{Changed: out.GetChanged(), Silent: true, Epoch: i.sawLineage(out.GetLineage())}, err
	})
}

func (o *operator) isRescaled(ctx context.Context, i *item) bool {
	ctx, cancel := context.WithTimeout(ctx, glance)
	defer cancel()
	shown, err := o.ShowJobBriefly(ctx, i.name)
	return err == nil && shown.GetJob().GetLineage().GetRescale().GetPhase() == "done"
}
