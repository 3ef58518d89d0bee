package mirror

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
)

func hashOf(r log.Record) crdt.Hash { return r.Hash(new(crdt.Hasher)) }

func record(offset int64) log.Record {
	return log.Record{Offset: offset, Timestamp: 10 * offset, Value: fmt.Appendf(nil, "v%d", offset)}
}

// follow passes entries to a cursor that begins at pos, and returns the offsets of the records that it accepts.
func follow(t interface{ Fatal(...any) }, pos log.Position, entries []log.Record) ([]int64, error) {
	pos.Partition = origin.Partition
	c := newCursor(origin.Region, pos)
	var got []int64
	for i := range entries {
		e, ok, err := parseCopyRecord(&entries[i])
		if err != nil || !ok {
			t.Fatal(ok, err)
		}
		next, err := c.take(&e)
		if err != nil {
			return got, err
		}
		if next {
			got = append(got, e.record.Offset)
		}
	}
	return got, nil
}

// TestCursorReadsTheOrigin: from every position in a log with gaps, the following records come once and in order, whatever the
// copy repeats and wherever it has marks.
func TestCursorReadsTheOrigin(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var records, entries []log.Record
		next, position, last := int64(0), int64(0), crdt.Hash{}
		mark := func(to int64) {
			entries = append(entries, marked(origin, Progress{From: next, Next: to, End: to, Offset: position, Last: last}))
			next = to
		}
		mark(0)
		for range rapid.IntRange(0, 12).Draw(t, "records") {
			if gap := rapid.Int64Range(0, 2).Draw(t, "gap"); rapid.Bool().Draw(t, "mark") {
				mark(next + gap)
			}
			r := record(next + rapid.Int64Range(0, 2).Draw(t, "markers"))
			records, entries = append(records, r), append(entries, copied(origin, next, r))
			next, position, last = r.Offset+1, r.Offset+1, hashOf(r)
			if back := rapid.IntRange(0, len(entries)).Draw(t, "repeat"); back < 4 {
				entries = append(entries, entries[len(entries)-back:]...)
			}
		}
		at := rapid.IntRange(0, len(records)).Draw(t, "position")
		pos, want := log.Position{}, []int64(nil)
		if at > 0 {
			pos.Offset, pos.Last = records[at-1].Offset+1, hashOf(records[at-1])
		}
		for _, r := range records[at:] {
			want = append(want, r.Offset)
		}
		if got, err := follow(t, pos, entries); err != nil || !slices.Equal(got, want) {
			t.Errorf("from %d: got %v, want %v: %v", pos.Offset, got, want, err)
		}
	})
}

func TestACursorStopsWhereACopyDoesNotFitItsOrigin(t *testing.T) {
	made, elsewhere := origin, origin
	made.TopicID[0]++
	elsewhere.Region = "eu-west"
	other := record(4)
	other.Value = []byte("another")
	full := []log.Record{copied(origin, 0, record(4)), copied(origin, 5, record(6)), copied(origin, 7, record(7))}
	for name, c := range map[string]struct {
		pos     log.Position
		entries []log.Record
		got     []int64
		want    error
	}{
		"a hole":                          {log.Position{}, []log.Record{full[0], full[2]}, []int64{4}, log.ErrRecordsGone},
		"a hole behind a mark":            {log.Position{}, []log.Record{full[0], marked(origin, Progress{From: 6, Next: 7, Offset: 5})}, []int64{4}, log.ErrRecordsGone},
		"begins above a first point":      {log.Position{Offset: 4}, full[1:], nil, log.ErrRecordsGone},
		"begins above":                    {log.Position{Offset: 3, Last: crdt.Hash{1}}, full[1:], nil, log.ErrRecordsGone},
		"another record before":           {log.Position{Offset: 5, Last: hashOf(other)}, full, nil, log.ErrRewritten},
		"another record before, marked":   {log.Position{Offset: 5, Last: hashOf(other)}, []log.Record{marked(origin, Progress{From: 5, Next: 5, Offset: 5, Last: hashOf(record(4))})}, nil, log.ErrRewritten},
		"no record before":                {log.Position{Offset: 6, Last: crdt.Hash{1}}, full, nil, log.ErrRewritten},
		"no record before, marked":        {log.Position{Offset: 6, Last: crdt.Hash{1}}, []log.Record{marked(origin, Progress{From: 5, Next: 6, Offset: 5})}, nil, log.ErrRewritten},
		"record before gone, id unknown":  {log.Position{Offset: 5, Last: crdt.Hash{1}}, full[1:], nil, log.ErrRecordsGone},
		"record before gone, id known":    {log.Position{Offset: 5, Last: crdt.Hash{1}, TopicID: origin.TopicID}, full[1:], []int64{6, 7}, nil},
		"copy begins there, id known":     {log.Position{Offset: 5, Last: crdt.Hash{1}, TopicID: origin.TopicID}, []log.Record{marked(origin, Progress{From: 5, Next: 5, Offset: 5}), full[1]}, []int64{6}, nil},
		"copy is behind":                  {log.Position{Offset: 9, Last: crdt.Hash{1}}, full, nil, nil},
		"made again":                      {log.Position{}, []log.Record{full[0], copied(made, 0, record(5))}, []int64{4}, log.ErrTopicReplaced},
		"not the recorded topic":          {log.Position{TopicID: made.TopicID}, full, nil, log.ErrTopicReplaced},
		"of another region":               {log.Position{}, []log.Record{copied(elsewhere, 0, record(4))}, nil, ErrOtherOrigin},
		"the record before is told right": {log.Position{Offset: 5, Last: hashOf(record(4))}, full, []int64{6, 7}, nil},
	} {
		got, err := follow(t, c.pos, c.entries)
		if !errors.Is(err, c.want) || !slices.Equal(got, c.got) {
			t.Errorf("%s: got %v and %v, want %v and %v", name, got, err, c.got, c.want)
		}
		if err != nil && log.Unfit(err) == errors.Is(err, ErrOtherOrigin) {
			t.Errorf("%s: unfit or not: %v", name, err)
		}
	}
}
