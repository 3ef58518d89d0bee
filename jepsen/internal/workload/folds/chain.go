package folds

import (
	"cmp"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"math"
	"slices"

	"github.com/watershed-db/watershed/jepsen/versions"
	processor "github.com/watershed-db/watershed/processor/sdk/go"
)

// chainMemory is the chain's forget_after, in units. Some keys are silent for that long.
const chainMemory = 3

// chainState is the state of one key.
type chainState struct{ Events, Hash, Unit int64 }

// link is what chain gives.
type link struct {
	Cause        string // an event's ID, or a timer's name
	Events, Hash int64
}

// chain is a fold whose every row depends on all calls since its key was last forgotten, and on their order.
func chain(s *chainState, e processor.Event[record], out *processor.Out[link]) error {
	cause, r := e.Timer, e.Record
	if r != nil {
		cause, s.Events, s.Unit = r.ID, s.Events+1, r.Unit
	}
	s.Hash = int64(crc32.ChecksumIEEE(fmt.Appendln(nil, s.Hash, cause, e.Time, e.Late)))
	if r == nil || r.V%2 == 0 {
		out.Give(link{cause, s.Events, s.Hash})
	}
	tick := e.Time + s.Unit*13/10
	switch {
	case e.Timer == "quiet" && s.Events%5 == 0:
		out.Forget()
	case e.Timer == "tick" && s.Hash%3 != 0:
		out.Timer("tick", tick)
	case r == nil:
	case r.V%29 == 1:
		return errors.New("refused") // after the state has changed, which must not count
	case r.V > 60:
		out.Timer("tick", tick)
	case r.V < -10:
		out.Cancel("tick")
	default:
		out.Timer("quiet", e.Time+s.Unit*7/10)
	}
	return nil
}

// model is what chain must make of its input, by docs/guides/folds.md. It shares no code with the nodes or the SDK.
type model struct {
	unit int64
	// movesTimers says that a timer that is set for the past is moved to the present, as the recordings of releases up to 0.2.0 have it.
	movesTimers bool

	rows    map[versions.ID]link // without a generation
	refused map[string]bool      // by stream.Origin
}

// newModel folds all events, and fires all timers.
func newModel(in input, unit int64, movesTimers bool) *model {
	m := &model{unit, movesTimers, map[versions.ID]link{}, map[string]bool{}}
	for key, events := range in.events {
		k := keyModel{model: m, key: key, timers: map[string]int64{}}
		for _, e := range events {
			k.advance(e.place)
			k.touched = e.place
			if !k.call(processor.Event[record]{Time: e.TS, Record: &record{e.ID, e.V, unit}, Late: e.TS < e.place}, e.place) {
				m.refused[e.origin] = true
			}
		}
		k.advance(math.MaxInt64)
	}
	return m
}

// keyModel folds one key.
type keyModel struct {
	*model
	key     string
	state   chainState
	timers  map[string]int64
	touched int64       // the place of the last event
	next    versions.ID // of a further row of the last row's time
}

// advance fires the timers up to a time, and forgets the key if it is silent for too long.
func (k *keyModel) advance(to int64) {
	forgotten := k.touched + chainMemory*k.unit
	for len(k.timers) > 0 {
		name := slices.MinFunc(slices.Collect(maps.Keys(k.timers)), func(a, b string) int {
			return cmp.Or(cmp.Compare(k.timers[a], k.timers[b]), cmp.Compare(a, b))
		})
		at := k.timers[name]
		if at > to || at >= forgotten {
			break
		}
		delete(k.timers, name)
		k.call(processor.Event[record]{Time: at, Timer: name}, max(at, k.touched))
	}
	if to >= forgotten {
		k.forget()
	}
}

func (k *keyModel) forget() {
	k.state = chainState{}
	clear(k.timers)
}

// call calls chain at a time, and reports whether the call counts.
func (k *keyModel) call(e processor.Event[record], now int64) bool {
	state, out := k.state, processor.Out[link]{}
	if chain(&state, e, &out) != nil {
		return false
	}
	k.state = state
	for name, at := range out.Timers {
		switch {
		case at == processor.Cancelled:
			delete(k.timers, name)
		case k.movesTimers:
			k.timers[name] = max(at, now)
		default:
			k.timers[name] = at
		}
	}
	if out.Forgotten {
		k.forget()
	}
	for _, row := range out.Rows {
		if k.next.End != now {
			k.next = versions.ID{Key: k.key, Start: now, End: now}
		}
		k.rows[k.next] = row
		k.next.Number++
	}
	return true
}
