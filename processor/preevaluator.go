package processor

import (
	"slices"
	"unsafe"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/borrowed"
	"github.com/watershed-db/watershed/internal/prefetch"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/decode"
	"github.com/watershed-db/watershed/processor/plan"
)

// PreEvaluator evaluates records before their Reader takes them, on another goroutine and in any order: most of the work on a
// record does not depend on earlier records. Each goroutine needs its own.
type PreEvaluator struct {
	// Partitions has the partition of each record of the next Evaluate, where these are of several sources of one input.
	Partitions []int32

	k        evaluator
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
	lent        bool  // see lend
}

// newPreEvaluator returns a PreEvaluator for a source of a stage. It leaves the layout's Decimals alone: see Evaluated.addDecimals.
func newPreEvaluator(stage *plan.Stage, source crdt.Source, layout decode.Layout) (*PreEvaluator, error) {
	s := new(PreEvaluator)
	if d := layout.Dialect.Decimals; d != nil {
		s.decimals = &decode.Decimals{Comma: d.Comma}
		layout.Dialect.Decimals = s.decimals
	}
	var err error
	s.k, err = newEvaluator(stage, source, layout)
	if err != nil {
		return nil, err
	}
	return s, nil
}

// SkipHashes leaves the records' hashes zero. Points then cannot distinguish histories of a log: use it only for points
// that are never stored or compared.
func (s *PreEvaluator) SkipHashes() { s.k.unhashed = true }

// keepBytes bounds the memory for keys and texts that an Evaluated keeps for the next stretch: large texts are rare.
const keepBytes = 1 << 20

// lookAhead is how many records before its turn a record is prefetched.
const lookAhead = 4

// Evaluate overwrites to with the evaluations of the records.
func (s *PreEvaluator) Evaluate(records []log.Record, to *Evaluated) {
	if to.lent {
		panic("processor: what was taken is written over before it was folded")
	}
	args := s.k.width()
	to.evaluations = slices.Grow(to.evaluations[:0], len(records))[:len(records)]
	to.args = slices.Grow(to.args[:0], args*len(records))[:args*len(records)]
	to.bytes, s.k.lists = emptied(to.bytes), emptied(to.lists)
	to.states = slices.Grow(to.states[:0], len(s.k.input.Fields)*len(records))
	clear(to.args)
	if s.k.call != nil {
		takes, _ := SheetFields(s.k.input.Process)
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
		if s.Partitions != nil && s.k.view != nil {
			s.k.view.partition = s.Partitions[i]
		}
		s.k.evaluate(&records[i], l)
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
		if s.k.call != nil && l.decision.Outcome == crdt.Counted {
			s.wait(to, i)
		}
	}
	to.lists, s.k.lists = s.k.lists, nil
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

// at returns the result for record number i.
func (l *Evaluated) at(i int) *evaluation { return &l.evaluations[i] }

// lend notes that a batch still needs the results, so that Evaluate refuses to overwrite them until release. It reports whether that is new.
func (l *Evaluated) lend() bool {
	was := l.lent
	l.lent = true
	return !was
}

// release ends a lend.
func (l *Evaluated) release() { l.lent = false }

// addDecimals adds to d what the numbers in the records have shown of their notation.
func (l *Evaluated) addDecimals(d *decode.Decimals) { d.Add(&l.decimals) }
