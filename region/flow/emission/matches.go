package emission

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"
	"sort"

	"github.com/zeebo/xxh3"

	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/record"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/flow/repair"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

// A late record can give a match of a pattern another first or last record, or shift all later matches of its partition. No record
// is sure to stay, so the versions of a match have only the partition in common, and overlap in time.
//
// A match that is gone has at most one successor among the present ones, which is its correction. Any other match is new. The choice
// depends only on the present rows, so it is the same whether the former version is found in the last batch's view or in the topic.

// match is a row whose trace is that of a match.
type match struct {
	record.Stretch
	id uint64
}

// matchID stands for the name of such a row.
func matchID(n repair.Name) uint64 { return xxh3.HashSeed(n.Key, uint64(min(n.End, outbox.GlobalEnd))) }

// chooseSuccessor chooses among the present matches of a partition, which are in order. It prefers the one that ends as the old one did, since
// that has the same cause, and then the one that begins so. Otherwise it takes the earliest, which later records can't change.
func chooseSuccessor(old match, present []match, disjoint bool) (best match, ok bool) {
	rank := func(m match) int { return slices.Index([]bool{m.Last == old.Last, m.First == old.First, true}, true) }
	stays := false
	for i := sort.Search(len(present), func(i int) bool { return present[i].First > old.Last }) - 1; i >= 0 && present[i].Last >= old.First; i-- {
		if m := present[i]; m.id == old.id {
			stays = true
		} else if !ok || rank(m) <= rank(best) {
			best, ok = m, true
		}
	}
	// The new version may come in an earlier Feed than the withdrawal of the old one. Neighbours may share a millisecond.
	return best, ok && (!stays || (disjoint && best.First < old.Last && old.First < best.Last))
}

// nearMatches are the present matches of one partition that may be versions of one in a window.
type nearMatches struct {
	identity []byte
	end      int64
	list     []match
}

// successorOf returns the matchID of the present row that has taken the place of a match, and whether there is one.
func (w *writer) successorOf(old repair.Name) (id uint64, ok bool, err error) {
	near, identity := &w.nearMatches, record.Identity(old.Key)
	if near.end != old.End || !bytes.Equal(near.identity, identity) {
		*near = nearMatches{identity: bytes.Clone(identity), end: old.End}
		stored := *w.g.StageView
		stored.Carried = nil // a change cache knows only whole keys
		span := outbox.SpanOf(driftedEnd(w.g.Spec, old.End, -1)-1, driftedEnd(w.g.Spec, old.End, 1))
		err := w.present.RowsOfKeys(&stored, [][]byte{near.identity}, span, func(row *rows.Row) error {
			stretch, _ := record.TracedMatch(row.Key)
			near.list = append(near.list, match{stretch, matchID(nameOf(row))})
			return nil
		})
		if err != nil {
			return 0, false, fmt.Errorf("look for the match that corrects an appended one: %w", err)
		}
		slices.SortStableFunc(near.list, func(a, b match) int { return cmp.Or(cmp.Compare(a.First, b.First), cmp.Compare(a.Last, b.Last)) })
	}
	stretch, _ := record.TracedMatch(old.Key)
	next, ok := chooseSuccessor(match{stretch, matchID(old)}, near.list, w.g.Spec.Identity.Disjoint)
	return next.id, ok, nil
}

// driftedEnd returns the end of the last window that may have a version of a match in another one, or with the direction -1 a time
// at or before the end of the first. Without a pattern that is the window's own end.
func driftedEnd(stage *plan.Stage, end, direction int64) int64 {
	if stage.Identity == nil || stage.Identity.Drift == 0 || stage.Window.Kind == keyspace.Global {
		return end
	}
	if direction < 0 {
		return end - stage.Identity.Drift - stage.Window.Size
	}
	return stage.Window.NextEnd(end + stage.Identity.Drift - 1)
}

// afterVanished returns the gathered rows that seem new, and whose partitions have lost a match earlier in the batch.
func (w *writer) afterVanished() (found []*rows.Row) {
	if id := w.g.Spec.Identity; id == nil || id.Drift == 0 || w.origin == fromRepair || w.vanishing.bytes() == 0 {
		return nil
	}
	for i := range w.rows {
		if row := &w.rows[i]; !row.Hidden && row.Change == rows.Added && w.vanishing.has(new(identityOf(w.g.Spec, row))) {
			found = append(found, row)
		}
	}
	return found
}

// aliasOfMatch returns how the names begin under which an index also lists the matches of a row's partition that end at a time.
func aliasOfMatch(key []byte, last int64) repair.Name {
	return repair.Name{Key: binary.BigEndian.AppendUint64(record.Identity(key), uint64(last)+1<<63)}
}

// findFormerMatch is findAppended for the match that a row is the successor of.
func (w *writer) findFormerMatch(index *repair.Index, row *rows.Row, stretch record.Stretch) (*repair.Entry, error) {
	from := aliasOfMatch(row.Key, stretch.First)
	for head := len(from.Key); ; {
		held, err := index.Seek(from, repair.Version)
		if held == nil || held.End != from.End || len(held.Key) <= head || !bytes.HasPrefix(held.Key, record.Identity(row.Key)) {
			return nil, err
		}
		old := repair.Name{End: held.Timestamp, Key: held.Key[head:]}
		if former, _ := record.TracedMatch(old.Key); former.First > stretch.Last {
			return nil, nil
		}
		switch next, ok, err := w.successorOf(old); {
		case err != nil:
			return nil, err
		case ok && next == matchID(nameOf(row)):
			return held, nil
		}
		from.Key = slices.Concat(held.Key, []byte{0})
	}
}
