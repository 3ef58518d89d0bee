package owned

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/history"
	"github.com/watershed-db/watershed/jepsen/internal/tables"
	"github.com/watershed-db/watershed/jepsen/internal/verdict"
)

// shard is the operations on the keys of one shard, in both tables, and what happened to the shard.
type shard struct {
	id     uint32
	ops    []history.Operation
	turns  tables.Turns
	losses tables.Losses
}

func durabilityOf(key string) string {
	durability, _, _ := strings.Cut(key, "-")
	return durability
}

// wrote reports whether an operation made its version. It was then applied between its call and its return, in that version's epoch.
func wrote(o history.Operation) bool {
	return o.Ack == history.Done && (o.Kind == history.Put || o.Kind == history.Swap)
}

// lateWrites finds writes that were made in an epoch, although they began after a client had seen a later one. It also returns how many
// writes it has found right.
func (s shard) lateWrites() (flaws tables.Flaws, right int) {
	ended := slices.SortedFunc(slices.Values(s.ops), func(a, b history.Operation) int { return int(a.Return - b.Return) })
	var latest history.Operation // with the highest epoch, among those that have ended
	for _, o := range slices.SortedFunc(slices.Values(s.ops), func(a, b history.Operation) int { return int(a.Call - b.Call) }) {
		for ; len(ended) > 0 && ended[0].Return < o.Call; ended = ended[1:] {
			if ended[0].Epoch() > latest.Epoch() {
				latest = ended[0]
			}
		}
		switch {
		case !wrote(o), s.losses.Split(time.Duration(o.Return)):
		case o.Epoch() < latest.Epoch():
			flaws.Add(verdict.OneOwner, fmt.Sprintf("shard %d took a write in epoch %s after a client had seen epoch %s", s.id,
				tables.EpochName(o.Epoch()), tables.EpochName(latest.Epoch())), fmt.Sprintf("%v after %v", o, latest))
		default:
			right++
		}
	}
	return flaws, right
}

// life is the time from a key's first call to its last return.
type life struct{ from, to int64 }

// promised returns the operations on the keys that must be linearizable. A key is left out if the manual allows the loss of a write
// during its life: see tables.Losses, and for durability region, the takeovers of docs/concepts/ownership.md.
func (s shard) promised() []history.Operation {
	lives := map[string]life{}
	for _, o := range s.ops {
		l, ok := lives[o.Key]
		if !ok {
			l.from = o.Call
		}
		lives[o.Key] = life{min(l.from, o.Call), max(l.to, o.Return)}
		s.turns.Saw(tables.Turn{Shard: s.id, Epoch: o.Epoch()})
	}
	safe := map[string]bool{}
	for key, l := range lives {
		safe[key] = !s.mayForget(l) && (durabilityOf(key) == quorum || s.onlyFlips(l))
	}
	return lists.Filter(s.ops, func(o history.Operation) bool { return safe[o.Key] })
}

// mayForget reports whether even a confirmed write may be lost during a life. A region that forgets answers from all it has until it
// goes down.
func (s shard) mayForget(l life) bool {
	for _, a := range s.losses.Amnesias() {
		if time.Duration(l.from) < a.To && a.To < time.Duration(l.to) {
			return true
		}
	}
	return s.losses.Split(time.Duration(l.to))
}

// onlyFlips reports whether only flips have moved the shard during a life. Its epochs lie between the last one seen before it, and that
// of the first write after it.
func (s shard) onlyFlips(l life) bool {
	before, after := uint64(firstEpoch), uint64(math.MaxUint64)
	for _, o := range s.ops {
		switch {
		case o.Return < l.from:
			before = max(before, o.Epoch())
		case o.Call > l.to && wrote(o):
			after = min(after, o.Epoch())
		}
	}
	return s.turns.OnlyFlips(s.id, before, after)
}

// firstEpoch is 1@1, in which every deployment begins.
const firstEpoch = 1<<16 | 1
