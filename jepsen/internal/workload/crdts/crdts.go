// Package crdts writes counters, registers and sets in all regions at once, also by retries that land in another region. In the end
// all nodes must hold the same values, and those must be what the writes say.
package crdts

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/watershed-db/watershed/failover/drill"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/stage"
	"github.com/watershed-db/watershed/jepsen/internal/tables"
	"github.com/watershed-db/watershed/jepsen/internal/verdict"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// Kind is the workload.
var Kind = stage.Kind{Name: "crdts", About: "counters, registers and sets, written in all regions", Recordable: true,
	New: func(s *stage.Stage) (stage.Workload, error) { return &workload{stage: s}, nil }}

// The types of tables. The workload has one table of each, and one more with parts of each set.
const (
	counter  = "counter"
	updown   = "updown"
	register = "register"
	set      = "set"
	lwwSet   = "lww-set"
)

var types = []string{counter, updown, register, set, lwwSet}

// withParts follows the type in the name of a table with parts. They are few, so that elements share them.
const (
	withParts   = "-parts"
	parts       = "parts: 4\n"
	partsFormat = 11
)

const (
	// subjectLife is how long all callers write one register, or one element of a set. Only the last writes show in the end, so there
	// are many subjects with few writes each.
	subjectLife = 700 * time.Millisecond
	// elementsPerKey is how many elements a set has.
	elementsPerKey = 8
)

func tableOf(name string) string { return "crdts-" + name }

type workload struct {
	stage   *stage.Stage
	callers []tables.Caller
	names   []string // of the tables, as op.table gives them

	mu    sync.Mutex
	begun map[string]int // operations, by type
	ops   []op
}

func (w *workload) Setup(ctx context.Context) (err error) {
	w.begun = map[string]int{}
	for _, o := range stage.Remember(w.stage, "the writes of crdts", func() []recordedOp { return lists.Map(w.ops, op.recorded) }) {
		w.ops = append(w.ops, op{o.Write, o.Type, o.Parted, o.Removes, o.Digit, o.Text})
		w.begun[o.Type]++
	}
	w.names = slices.Clone(types)
	if w.parted() {
		w.names = append(w.names, set+withParts, lwwSet+withParts)
	}
	for _, name := range w.names {
		typ, parted := strings.CutSuffix(name, withParts)
		fields := "type: " + typ + "\n"
		if parted {
			fields += parts
		}
		if _, err := tables.Create(ctx, w.stage, tableOf(name), fields); err != nil {
			return err
		}
	}
	w.callers, err = tables.Callers(w.stage, "crdts")
	return err
}

func (w *workload) parted() bool { return w.stage.Formats[0] >= partsFormat }

func (w *workload) Load(ctx context.Context) {
	j := w.stage.Journal
	tables.Work(ctx, w.stage, "crdts", len(w.callers), func(ctx context.Context, i int, random *rand.Rand) {
		c, o := w.callers[i], w.next(random, j.Now())
		o.Write = c.Write(ctx, j, "writes of counters, registers and sets", o.Key, func(ctx context.Context) error {
			return o.send(ctx, c.Table(tableOf(o.table())))
		})
		w.mu.Lock()
		defer w.mu.Unlock()
		w.ops = append(w.ops, o)
	})
}

// next chooses an operation. Sets get most, since their rule is the hardest.
func (w *workload) next(random *rand.Rand, now time.Duration) op {
	w.mu.Lock()
	defer w.mu.Unlock()
	o := op{typ: set, removes: random.IntN(5) < 2}
	if i := random.IntN(len(types) + 2); i < len(types) {
		o.typ = types[i]
	}
	n, subject := w.begun[o.typ], int(now/subjectLife)
	w.begun[o.typ]++
	switch o.typ {
	case counter, updown:
		o.Key, o.digit, o.removes = fmt.Sprint(n/digits), n%digits, o.removes && o.typ == updown
	case register:
		o.Key, o.text = fmt.Sprint(subject), fmt.Sprint("v", n)
	default:
		o.Key, o.text = fmt.Sprint(subject/elementsPerKey), fmt.Sprint("e", subject)
		o.parted = w.parted() && subject/elementsPerKey%2 == 0
	}
	return o
}

func (o op) send(ctx context.Context, t *client.Table) (err error) {
	switch {
	case o.typ == counter, o.typ == updown:
		return t.Increment(ctx, o.Key, o.amount())
	case o.typ == register && o.removes:
		return t.Delete(ctx, o.Key)
	case o.typ == register:
		_, err = t.Put(ctx, o.Key, []byte(o.text))
		return err
	case o.removes:
		return t.Remove(ctx, o.Key, []byte(o.text))
	}
	return t.Add(ctx, o.Key, []byte(o.text))
}

func (w *workload) Check(ctx context.Context) {
	s := w.stage
	forget(w.ops, s.Journal.Faults(), s.Formats[0])
	if !w.checkEachRegion(ctx) {
		return
	}
	values, ok := tables.Agree(ctx, s, "counters, registers and sets", w.readAll)
	if !ok {
		return
	}
	// Each acknowledged write was in one region before the first read. So if all regions agree, all have it.
	if flaws := judge(w.ops, values); len(flaws) > 0 {
		flaws.Report(s.Verdicts)
		return
	}
	sure := lists.Filter(w.ops, func(o op) bool { return o.Ack == drill.Acknowledged })
	s.Verdicts.Held(verdict.CRDTs, len(w.ops))
	s.Verdicts.Held(verdict.Durable, len(sure))
	s.Verdicts.Held(verdict.Retries, lists.Count(sure, func(o op) bool { return o.Tries > 1 }))
}

// checkEachRegion judges what needs no time: a region holds the writes that it has acknowledged, whichever others have reached it.
func (w *workload) checkEachRegion(ctx context.Context) bool {
	return lists.All(lists.Filter(w.callers, tables.Caller.Stays), func(c tables.Caller) bool {
		var flaws tables.Flaws
		read := w.stage.Eventually(ctx, verdict.Drain, "read counters, registers and sets in "+c.Place, func(ctx context.Context) error {
			values, err := w.readAll(ctx, c.Client)
			if err == nil {
				flaws = judge(seenFrom(c.Place, w.ops), values)
			}
			return err
		})
		flaws.Report(w.stage.Verdicts)
		return read && len(flaws) == 0
	})
}

// readAll returns the values of all tables, by op.path.
func (w *workload) readAll(ctx context.Context, c *client.Client) (map[string]*watershedv1.TableValue, error) {
	all := map[string]*watershedv1.TableValue{}
	for _, name := range w.names {
		values, err := tables.Scan(ctx, c.Table(tableOf(name)))
		if err != nil {
			return nil, err
		}
		for key, v := range values {
			all[name+" "+key] = v
		}
	}
	return all, nil
}
