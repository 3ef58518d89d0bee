// Package owned has clients of all regions put, compare-and-set, delete and get a few keys of owned tables at a time. It checks that
// the tables behave like one copy, and that no region acknowledges a write after a later owner has.
package owned

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/history"
	"github.com/watershed-db/watershed/jepsen/internal/journal"
	"github.com/watershed-db/watershed/jepsen/internal/linear"
	"github.com/watershed-db/watershed/jepsen/internal/stage"
	"github.com/watershed-db/watershed/jepsen/internal/tables"
	"github.com/watershed-db/watershed/jepsen/internal/verdict"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// Kind is the workload.
var Kind = stage.Kind{Name: "owned", About: "reads and writes of few keys in owned tables, checked for linearizability", Recordable: true,
	New: func(s *stage.Stage) (stage.Workload, error) { return &workload{stage: s}, nil }}

const (
	// keysAtOnce keys of each table are in use for keyLife. A short life keeps a key's history easy to decide, and lets few keys
	// meet a loss that is allowed.
	keysAtOnce = 2
	keyLife    = 3 * time.Second
	// decideWithin bounds the time for one key, and with it the memory.
	decideWithin = 10 * time.Second
	// maxKept bounds the violations whose files are kept.
	maxKept = 3
)

// durabilities are those of the two tables. A key begins with that of its table.
var durabilities = []string{quorum, "region"}

const quorum = "quorum"

// mix has the kinds of operations, each as often as it is chosen.
var mix = []history.Kind{history.Get, history.Get, history.Get, history.Get, history.Get, history.Get, history.Put, history.Put,
	history.Swap, history.Swap, history.Swap, history.Delete}

var outcomes = map[history.Ack]journal.Outcome{history.Done: journal.OK, history.Differs: journal.OK, history.Refused: journal.Failed,
	history.Unknown: journal.Unknown}

type workload struct {
	stage    *stage.Stage
	tables   map[string]tables.Table // by durability
	callers  []tables.Caller
	recorder *history.Recorder
}

func (w *workload) Setup(ctx context.Context) (err error) {
	earlier := stage.Remember(w.stage, "the history of owned", func() []history.Operation { return w.recorder.Operations() })
	w.tables, w.recorder = map[string]tables.Table{}, history.NewRecorder(w.stage.Journal.Start(), earlier...)
	for _, d := range durabilities {
		w.tables[d], err = tables.Create(ctx, w.stage, "owned-"+d, "type: owned\ndurability: "+d+"\n")
		if err != nil {
			return err
		}
	}
	w.callers, err = tables.Callers(w.stage, "owned")
	return err
}

func (w *workload) Load(ctx context.Context) {
	type worker struct {
		*history.Client
		durability, place string
		writes            int
	}
	var workers []*worker
	for _, c := range w.callers {
		for _, d := range durabilities {
			workers = append(workers, &worker{Client: w.recorder.Client(len(workers), c.Table(w.tables[d].Name)), durability: d, place: c.Place})
		}
	}
	tables.Work(ctx, w.stage, "owned", len(workers), func(ctx context.Context, i int, random *rand.Rand) {
		me, now := workers[i], w.stage.Journal.Now()
		o := history.Operation{Key: fmt.Sprintf("%s-%d-%d", me.durability, now/keyLife, random.IntN(keysAtOnce)), Kind: mix[random.IntN(len(mix))]}
		if o.Kind == history.Put || o.Kind == history.Swap {
			me.writes++
			o.Value = fmt.Sprintf("%d.%d", i, me.writes)
		}
		w.stage.Journal.Record("owned keys in "+me.place, now, outcomes[me.Do(ctx, o).Ack])
	})
}

func (w *workload) Check(ctx context.Context) {
	s := w.stage
	shards := map[uint32][]history.Operation{}
	for _, o := range w.recorder.Operations() {
		shard := w.tables[durabilityOf(o.Key)].ShardOf(o.Key)
		shards[shard] = append(shards[shard], o)
	}
	turns, kept := tables.ReadTurns(s), 0
	for id := range uint32(s.Cluster.Shards) {
		sh := shard{id, shards[id], turns, s.Journal.Faults()}
		late, writes := sh.lateWrites()
		late.Report(s.Verdicts)
		s.Verdicts.Held(verdict.OneOwner, writes)

		promised := sh.promised()
		found, err := linear.Check(promised, decideWithin)
		if err != nil {
			s.Verdicts.Undecided(verdict.Linearizable, err.Error())
		} else if len(found) == 0 {
			s.Verdicts.Held(verdict.Linearizable, len(promised))
		}
		for _, v := range found {
			summary := fmt.Sprintf("key %s on shard %d: %s", v.Key, id, v.What)
			if kept++; kept <= maxKept {
				summary += w.keep(v)
			}
			s.Verdicts.Violated(verdict.Linearizable, summary, lists.Map(v.Ops, history.Operation.String)...)
		}
	}
	for id := range uint32(s.Cluster.Shards) {
		if !s.Eventually(ctx, verdict.OneOwner, fmt.Sprintf("one owner of shard %d", id), func(ctx context.Context) error {
			out, err := w.callers[0].Ownership(ctx, id)
			if err != nil {
				return err
			}
			return oneServes(out.GetRegions())
		}) {
			return
		}
		s.Verdicts.Held(verdict.OneOwner, 1)
	}
}

// keep keeps a violation's history and picture, and returns words about them.
func (w *workload) keep(v linear.Violation) string {
	name := "owned-" + v.Key
	picture, err := v.Picture()
	if err == nil && picture != nil {
		err = w.stage.Keep(name+".html", picture)
	}
	if err == nil {
		err = w.stage.Keep(name+".jsonl", history.Encode(v.Ops))
	}
	if err != nil {
		return fmt.Sprintf(" (its history is not kept: %v)", err)
	}
	return fmt.Sprintf(" (see the files %s.*)", name)
}

// oneServes fails unless exactly one region serves a shard.
func oneServes(views []*watershedv1.ShardOwnership) error {
	serving := lists.Map(lists.Filter(views, (*watershedv1.ShardOwnership).GetServes), (*watershedv1.ShardOwnership).GetRegion)
	if len(serving) == 1 {
		return nil
	}
	return &stage.Mismatch{Summary: fmt.Sprintf("%d regions serve it: %v", len(serving), serving),
		Records: lists.Map(views, (*watershedv1.ShardOwnership).String)}
}
