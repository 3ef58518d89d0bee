package stream

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"
)

// Skipped is the key of events that the `where` of Source filters.
const Skipped = "skip"

// Event is the value of a record that is no garbage.
type Event struct {
	ID  string  `json:"id"`          // unique in its stream: the region and a number
	TS  int64   `json:"ts,omitzero"` // event time in milliseconds
	K   string  `json:"k"`           // one of few keys. k0 is hot
	U   string  `json:"u"`           // one of many users
	V   int64   `json:"v"`           // from -20 to 79
	F   float64 `json:"f"`           // of many magnitudes, so that a careless sum depends on its order
	Pad string  `json:"pad,omitempty"`
}

func (e Event) bytes() []byte {
	b, _ := json.Marshal(e) // it has nothing that can fail
	return b
}

// Options say what events a stream has. The zero value has records of every kind.
type Options struct {
	Keys  int // values of k; 0 means 6
	Users int // values of u; 0 means 20
	// Tidy leaves out records that are late, implausible or invalid. The rest is out of order by less than Source allows.
	Tidy bool
	// Stalls holds back the records of one partition now and then, until it counts as idle. They then correct closed windows.
	Stalls bool
}

// generator makes the events of one region.
type generator struct {
	Options
	region string
	random *rand.Rand
	unit   time.Duration
	large  int // bytes of a large record's pad
	made   int
}

// next returns a record's value at an event time.
func (g *generator) next(now int64) []byte {
	r, unit := g.random, g.unit.Milliseconds()
	g.made++
	e := Event{ID: fmt.Sprintf("%s-%d", g.region, g.made), K: fmt.Sprint("k", r.IntN(g.Keys)), U: fmt.Sprint("u", r.IntN(g.Users)),
		V: r.Int64N(100) - 20, F: r.NormFloat64() * float64(int64(1)<<r.IntN(40))}
	// Times lie on a grid of tenths of a unit, so many fall on the very edge of a window, a gap or a watermark.
	grid := unit / 10
	e.TS = (now/grid - r.Int64N(4)) * grid
	if r.IntN(3) == 0 {
		e.K = "k0"
	}
	if r.IntN(200) == 0 {
		e.Pad = strings.Repeat("x", g.large)
	}
	switch odd := r.IntN(100); {
	case odd < 3:
		e.K = Skipped
	case g.Tidy:
	case odd < 12: // a correction, or late
		e.TS -= r.Int64N(120) * grid
	case odd < 13:
		e.TS += 2 * MaxFuture.Milliseconds()
	case odd < 14:
		e.TS = 0
	case odd < 15:
		return []byte("garbage " + e.ID)
	}
	return e.bytes()
}

// due returns how many records a tick brings, given their mean. Now and then it is a burst.
func (g *generator) due(mean float64) int {
	const burstEvery, burst = 50, 11
	mean *= burstEvery / (burstEvery - 1.0 + burst)
	if g.random.IntN(burstEvery) == 0 {
		mean *= burst
	}
	return int(mean + g.random.Float64())
}
