package rows

import (
	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/record"
)

// The path of a change, as far as all operators share it.
//
// No operator receives a stream of changes. A change is first stored. Its effect is then found by comparing two states of the stage.
// In a global stage, the slots of both come from memory (region/shard/changecache), and a small command does steps 3 to 5 itself
// (region/shard/inline.go).
//
//  1. A worker (operator.Operator) or an earlier stage (relay.Relay) turns a record into a slot, and sends it to the shard of its key.
//  2. The shard stores the slot. If the slot belongs to a window whose rows were already passed on, the stage's outbox stores a mark for
//     it (Step.Touch in region/shard/outbox). Any other window needs no mark: Rows reads it whole when its turn comes.
//  3. The shard's leader reads the marks as ChangeMarks, and calls Snapshot.Changes (region/shard/changes.go) with the earlier state.
//  4. For a join or OVER, that calls Changes of a join.Reader or an over.Reader, which computes only the rows that the marked slots can affect.
//     For other stages it computes the rows of the marked keys twice: it withdraws those of the earlier state, and adds those of the present one.
//  5. The rows go to the functions of a Changes. For a later stage these call a relay.Relay, in which equal versions cancel out.
//     If that stage is the last and is not stored, Corrections (corrections.go) turns the rows into updates and retractions for sinks.
//
// If the earlier state is no longer known, the later stage's affected slots are replaced whole (region/flow/feeding).
//
// The invariant: the earlier rows, less those withdrawn, plus those added, are the rows that Rows gives for the present state.
//
// A join learns the earlier state in one of two ways (Past). An input that only grows needs no second copy: a record is new if its offset
// is beyond the Prefix. Any other input is read in both states, slot by slot, and only if the key has a mark for that input.
// A join has one Scanner for both states, whose records say at which Moment they exist. OVER has one for each, and walks them side by side.

// Reader makes the rows of a stage that seeks among stored records: it is a join.Reader or an over.Reader. Its errors are final.
type Reader interface {
	// UpTo hides the records beyond a prefix, in the inputs that only grow. nil hides none.
	UpTo(*Prefix)
	// Share lets the reader keep its filters for others. They may be nil. index tells which state its Store shows: it is that of the
	// last entry of the shard's log that was applied to that state.
	Share(f *Filters, index uint64)
	// Rows calls emit for every row of a span, by window end and by the key of the inputs. emit must not keep the row. An error of emit ends
	// the walk, and is returned as it is.
	Rows(span Span, emit func(*Row) error) error
	// RowsOf is Rows for some sorted keys of the inputs.
	RowsOf(keys [][]byte, span Span, emit func(*Row) error) error
	// Changes tells how the rows of a span differ from those of an earlier state. The marks must name all that has changed of their keys in
	// their windows, and be sorted by key. The reader serves nothing else afterwards.
	Changes(past Past, marks []ChangeMark, span Span, to Changes) error
}

// ChangeMark names a key whose rows may have changed.
type ChangeMark struct {
	// End and Last are the ends of the first and the last window that may have such rows. They differ only in a join or OVER.
	End, Last int64
	Key       []byte
	// Slots has the key's record slots that have changed, by name. Any takes its place if they are many, or not known.
	Slots []crdt.Slot
	Any   bool
	// Versions says that a lookup's table has changed.
	Versions bool
}

// Changes takes the difference between the rows of two states. Its functions must not keep a row, and their errors end the walk.
type Changes struct {
	// Withdraw takes a row as it was, and then Add takes it as it is. Both may be equal. A withdrawn row that is Hidden has only its key:
	// nobody knows its values, or whether it existed. If very many rows of a sorted plan.Over move, Add may come first, with no Settle between.
	Withdraw, Add func(*Row) error
	// Settle is called whenever no withdrawn row is yet to be added.
	Settle func() error
	// Ignores may be nil, and need not be asked. Given both cells of a row that has a single slot, it reports whether their difference is of
	// no concern. Neither version of the row is then made.
	Ignores func(was, now []byte) (bool, error)
	// Upserts says that a row which is certain to differ from its former version may be added without withdrawing that.
	Upserts bool
}

// Past is an earlier state of a join's slots.
type Past struct {
	// Prefix tells the records of the inputs that only grow.
	Prefix *Prefix
	// Store has those of the other inputs. It may be nil if they have not changed. A lookup's table is then unknown where it is marked.
	Store Store
	// Before and After, if set, stand in for the Stores of the earlier and the present state where they can. Only a join asks them.
	Before, After Recall
}

// Prefix tells which records a join had at some points, since a record's name has its source and offset.
type Prefix struct {
	next [2]map[string]int64 // by input and log: the first offset that it lacked
}

// Add notes the point of a source of one of the join's inputs.
func (p *Prefix) Add(input int, s crdt.Source, offset int64) {
	if p.next[input] == nil {
		p.next[input] = map[string]int64{}
	}
	log := record.Log(record.AppendPlace(record.AppendHead(nil, input, 0), &s, 0))
	p.next[input][string(log)] = offset
}

// end returns the first offset that the prefix lacks of the log of a record.
func (p *Prefix) end(input int, of *Kept) int64 {
	return p.next[input][string(record.Log(of.Name))]
}

// Moment is one of the two states that are compared.
type Moment uint8

// The moments. A record that is Always is the same at both, so unchanged. A Scanner at Always hides nothing.
const (
	Always Moment = iota // both
	Before
	After
)

// At returns a record as it is at a moment, or nil if it does not exist then.
func (k *Kept) At(m Moment) *Kept {
	switch {
	case k.Only == Always || k.Only == m:
		return k
	case m == Before:
		return k.Was
	}
	return nil
}

// AppendAt appends the records that exist at a moment. For Always those are only the unchanged ones.
func AppendAt(list, run []Kept, m Moment) []Kept {
	for i := range run {
		if k := run[i].At(m); k != nil {
			list = append(list, *k)
		}
	}
	return list
}

// AppendChanged appends the records that differ between both moments.
func AppendChanged(list, run []Kept) []Kept {
	for i := range run {
		if run[i].Only != Always {
			list = append(list, run[i])
		}
	}
	return list
}
