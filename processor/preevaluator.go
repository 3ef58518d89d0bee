package processor

import (
	"slices"
	"unsafe"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/borrowed"
	"github.com/watershed-db/watershed/internal/prefetch"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/decode"
)

// PreEvaluator evaluates records before their Reader takes them, on another goroutine and in any order: most of the work on a
// record does not depend on earlier records. Each goroutine needs its own.
type PreEvaluator struct {
	// Partitions has the partition of each record of the next Evaluate, where these are of several sources of one input.
	Partitions []int32

	evaluator
	decimals *decode.Decimals
	key      []byte
	spare    asked // of the last Evaluated that was answered
}

// Evaluated holds a PreEvaluator's results for a run of records. It shares no bytes with them.
type Evaluated struct {
	evaluations []evaluation
	args        []crdt.Value
	states      []decode.State
	bytes       []byte // keys and texts; none is written twice before the next Evaluate
	lists       []byte // the same for lists
	decimals    decode.Decimals
	asked       asked
	passed      []int // see PassOver
	lent        bool  // Take has left records to Batcher.FoldWaiting
}

// PreEvaluator returns a PreEvaluator for the reader's source.
func (r Reader) PreEvaluator() (*PreEvaluator, error) {
	layout, s := r.fed.layout, &PreEvaluator{}
	if d := layout.Dialect.Decimals; d != nil {
		s.decimals = &decode.Decimals{Comma: d.Comma}
		layout.Dialect.Decimals = s.decimals
	}
	var err error
	s.evaluator, err = newEvaluator(r.fed.stage, r.fed.op.Source(), layout)
	if err != nil {
		return nil, err
	}
	return s, nil
}

// SkipHashes leaves the records' hashes zero. Points then cannot distinguish histories of a log: use it only for points
// that are never stored or compared.
func (s *PreEvaluator) SkipHashes() { s.unhashed = true }

// keepBytes bounds the memory for keys and texts that an Evaluated keeps for the next stretch: large texts are rare.
const keepBytes = 1 << 20

// lookAhead is how many records before its turn a record is prefetched.
const lookAhead = 4

// Evaluate overwrites to with the evaluations of the records.
func (s *PreEvaluator) Evaluate(records []log.Record, to *Evaluated) {
	if to.lent {
		panic("processor: what was taken is written over before it was folded")
	}
	args := s.width()
	to.evaluations = slices.Grow(to.evaluations[:0], len(records))[:len(records)]
	to.args = slices.Grow(to.args[:0], args*len(records))[:args*len(records)]
	to.bytes, s.lists = emptied(to.bytes), emptied(to.lists)
	to.states = slices.Grow(to.states[:0], len(s.input.Fields)*len(records))
	clear(to.args)
	if s.call != nil {
		takes, _ := SheetFields(s.input.Process)
		if to.asked.sheet == nil {
			to.asked, s.spare = s.spare, asked{}
		}
		to.asked.reset(takes, len(records))
	}
	for i := range records {
		if i+lookAhead < len(records) {
			v := records[i+lookAhead].Value
			prefetch.Bytes(unsafe.Pointer(unsafe.SliceData(v)), min(len(v), 512))
		}
		l := &to.evaluations[i]
		free := to.bytes[len(to.bytes):]
		l.args, l.key = to.args[i*args:(i+1)*args], free
		if s.Partitions != nil && s.view != nil {
			s.view.partition = s.Partitions[i]
		}
		s.evaluate(&records[i], l)
		if len(l.key) <= cap(free) { // it was made in its place
			to.bytes = to.bytes[:len(to.bytes)+len(l.key)]
		} else {
			l.key = keep(to, l.key)
		}
		for k := range l.args {
			if l.args[k].Kind() == crdt.KindText {
				l.args[k] = own(to, l.args[k])
			}
		}
		if start := len(to.states); l.states != nil {
			to.states = append(to.states, l.states...)
			l.states = to.states[start:]
		}
		if s.call != nil && l.decision.Outcome == crdt.Counted {
			s.wait(to, i)
		}
	}
	to.lists, s.lists = s.lists, nil
	if s.decimals != nil {
		to.decimals = *s.decimals
		*s.decimals = decode.Decimals{Comma: to.decimals.Comma}
	}
}

// emptied returns b without its content, or nil if it is too large to keep.
func emptied(b []byte) []byte {
	if cap(b) > keepBytes {
		return nil
	}
	return borrowed.Release(b)
}

// keep returns a copy of s.
func keep[T string | []byte](l *Evaluated, s T) []byte {
	start := len(l.bytes)
	l.bytes = append(l.bytes, s...)
	return l.bytes[start:len(l.bytes):len(l.bytes)]
}

// Take is Read for the record at an offset, which was number i of those a PreEvaluator evaluated, except that it leaves the
// folding to Batcher.FoldWaiting. from must not change until then. The record must not precede a cutover.
func (r Reader) Take(offset int64, from *Evaluated, i int) (Decision, error) {
	if !from.lent {
		from.lent, r.feed.lent = true, append(r.feed.lent, from)
	}
	return r.take(offset, &from.evaluations[i])
}

// ReadAll is a faster Read for the source's next records, and reports their outcomes one by one. After an error, the
// records that were reported have been folded.
func (r Reader) ReadAll(records []log.Record, tell func(*log.Record, Decision)) error {
	s := r.fed
	if s.preEvaluator == nil {
		var err error
		s.preEvaluator, err = r.PreEvaluator()
		if err != nil {
			return err
		}
	}
	s.preEvaluator.Evaluate(records, &s.evaluated)
	r.Heard(&s.evaluated)
	return r.TakeAll(records, &s.evaluated, 0, tell)
}

// TakeAll is ReadAll for records of which the first was number i of those that a PreEvaluator evaluated.
func (r Reader) TakeAll(records []log.Record, from *Evaluated, i int, tell func(*log.Record, Decision)) error {
	defer r.feed.FoldWaiting()
	for k := range records {
		var v Decision
		var err error
		if records[k].Offset < r.fed.cutover {
			v, err = r.readBeforeCutover(&records[k])
		} else {
			v, err = r.Take(records[k].Offset, from, i+k)
		}
		if err != nil {
			return err
		}
		tell(&records[k], v)
	}
	return nil
}

// Heard has the reader's layout hear of the numbers that a PreEvaluator has seen, stretch by stretch in the order of their records.
func (r Reader) Heard(from *Evaluated) {
	if d := r.fed.layout.Dialect.Decimals; d != nil {
		d.Add(&from.decimals)
	}
}
