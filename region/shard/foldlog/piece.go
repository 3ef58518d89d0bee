package foldlog

import (
	"cmp"
	"strings"

	"github.com/watershed-db/watershed/failover/ownedtable"
	"github.com/watershed-db/watershed/processor/fold"
	"github.com/watershed-db/watershed/processor/plan"
)

const (
	// Bounds of a Batch: its keys, and roughly its events and the bytes of its keys' stored state.
	batchKeys   = 4000
	batchEvents = 20_000
	batchBytes  = 4 << 20
	// entryBytes is the approximate size of the rows in a chunk, and of the keys in an entry. Even with the last row or
	// key, which may exceed it, and the head, an entry stays below ownedtable.MaxEntry.
	entryBytes = 256 << 10
)

// Batch is the first keys of what is left of a step, with their state from the log.
type Batch struct {
	Work []*fold.Work

	before []before // by Work
	head   Head
	table  ownedtable.TableID
	to     fold.Progress
	next   []byte // the first key that is left for later; nil if the step ends with this batch
}

// before is a key's state before it was folded.
type before struct {
	stored bool
	due    int64
	events int
}

// Load loads the stored state of the first keys of a step to the given progress. These are the step's only keys below
// limit; with a nil limit they are its only keys.
func (v *View) Load(work []*fold.Work, to fold.Progress, limit []byte) (*Batch, error) {
	b := &Batch{head: v.Head, table: v.table, to: to, next: limit}
	size, events := 0, 0
	for i, w := range work {
		if i == batchKeys || size >= batchBytes || events >= batchEvents {
			b.next = w.Key
			break
		}
		var k kept
		e, err := v.get(keptKey(w.Key), k.read)
		if err != nil {
			return nil, err
		}
		w.Held, size, events = k.Held, size+len(w.Key)+len(k.State)+len(k.Timers)*fold.MaxName, events+len(w.Events)
		b.Work, b.before = work[:i+1], append(b.before, before{e.Kind == ownedtable.AtVersion, k.due, len(w.Events)})
	}
	return b, nil
}

// Entries returns the entries that log a folded batch. The first one must expect the head that the batch was loaded at,
// each other one the head of the entry before it. The log may end after any of them: a key's state and its rows count with
// the same head. Entries fails if the job has too many sources for a head.
func (b *Batch) Entries(j *plan.Plan) ([]*ownedtable.Op, error) {
	p := &piece{table: b.table, head: b.head, from: b.head.Numbered, stands: b.to.End == b.head.Done.End}
	p.head.Job = j.Name
	p.whole, p.chunk.End = p.head, p.head.Written
	for i, w := range b.Work {
		if p.size >= entryBytes {
			p.end(b.to, w.Key)
		}
		if p.add(w.Rows); j.SideOutputs.Invalid != "" {
			p.add(w.RefusalRows())
		}
		p.key(w, b.before[i], b.to.End, j.Fold.ForgetAfter)
	}
	p.end(b.to, b.next)
	return p.entries, p.err
}

// piece gathers whole keys for one entry. Rows that don't fit go ahead in entries of their own, and count only with that one.
type piece struct {
	table   ownedtable.TableID
	entries []*ownedtable.Op
	err     error // why a head does not fit
	whole   Head  // after the last piece
	head    Head  // with the keys that are gathered
	sets    []ownedtable.Set
	size    int
	chunk   Chunk
	rows    int    // bytes in chunk
	from    uint32 // the first number for rows whose time is the step's beginning
	stands  bool   // the step leaves time where it is
}

func (p *piece) set(key, value []byte) {
	p.sets, p.size = append(p.sets, ownedtable.Set{Key: key, Value: value}), p.size+len(key)+len(value)+8
}

// add adds rows of the key that comes next.
func (p *piece) add(rows []fold.Row) {
	for _, row := range rows {
		if p.rows >= entryBytes {
			p.entry(&p.whole, []ownedtable.Set{p.seal()})
		}
		if row.Time == p.head.Done.End {
			row.Number += p.from
			if p.stands {
				p.head.Numbered = max(p.head.Numbered, row.Number+1)
			}
		}
		p.chunk.Rows, p.rows = append(p.chunk.Rows, row), p.rows+row.Size()
		if !row.Refusal {
			p.chunk.End.Rows++
		}
	}
}

// key adds a key's result in a step.
func (p *piece) key(w *fold.Work, was before, end, forgetAfter int64) {
	p.head.Events, p.head.Refused = p.head.Events+uint64(was.events), p.head.Refused+uint64(len(w.Refusals))
	if n := len(w.Refusals); n > 0 {
		text := w.Refusals[n-1].String()
		p.head.LastRefusal = strings.ToValidUTF8(text[:min(len(text), maxText)], "")
	}
	now := kept{w.Held, w.Due(forgetAfter)}
	// Visiting a key too early is cheap and rare. So a timer that every event postpones does not move the key each time.
	stays := was.stored && !w.Empty() && was.due >= end && was.due <= now.due
	if was.stored {
		p.head.Keys--
		if !stays {
			p.set(dueKey(was.due, w.Key), nil)
		}
	}
	switch {
	case w.Empty():
		if was.stored {
			p.set(keptKey(w.Key), nil)
		}
		return
	case stays:
		now.due = was.due
	default:
		p.set(dueKey(now.due, w.Key), []byte{version})
	}
	p.head.Keys++
	p.set(keptKey(w.Key), now.encode())
}

// seal ends the chunk, and begins the next one.
func (p *piece) seal() ownedtable.Set {
	at := p.chunk.End
	p.chunk.End = Position{at.Chunks + 1, at.Rows, at.Bytes + uint64(p.rows)}
	s := ownedtable.Set{Key: chunkKey(at.Chunks), Value: p.chunk.encode()}
	p.chunk.Rows, p.rows = nil, 0
	return s
}

// end ends a piece of a step, before the key next. With nil it ends the step.
func (p *piece) end(to fold.Progress, next []byte) {
	if len(p.chunk.Rows) > 0 {
		p.sets = append(p.sets, p.seal())
	}
	p.head.Written, p.head.Open, p.head.Next = p.chunk.End, &to, next
	if next == nil {
		p.head.Done, p.head.Open = to, nil
		if !p.stands {
			p.head.Numbered = 0
		}
	}
	p.entry(&p.head, p.sets)
	p.whole, p.sets, p.size = p.head, nil, 0
}

func (p *piece) entry(h *Head, sets []ownedtable.Set) {
	key := []byte{keyHead}
	value, err := h.value()
	p.err = cmp.Or(p.err, err)
	p.entries = append(p.entries, &ownedtable.Op{Kind: ownedtable.Step, Table: p.table, Key: key, Sets: append(sets, ownedtable.Set{Key: key, Value: value})})
}
