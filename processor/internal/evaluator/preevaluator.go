package evaluator

import (
	"slices"
	"unsafe"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/borrowed"
	"github.com/watershed-db/watershed/internal/prefetch"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor"
	"github.com/watershed-db/watershed/processor/decode"
	"github.com/watershed-db/watershed/processor/plan"
)

// PreEvaluator evaluates records before their Reader takes them, on another goroutine and in any order: most of the work on a
// record does not depend on earlier records. Each goroutine needs its own.
type PreEvaluator struct {
	// Partitions has the partition of each record of the next Evaluate, where these are of several sources of one input.
	Partitions []int32

	k        Evaluator
	decimals *decode.Decimals
	key      []byte
	spare    asked // of the last Results that was answered
}

// Results holds a PreEvaluator's results for a run of records. It shares no bytes with them.
type Results struct {
	evaluations []Result
	args        []crdt.Value
	states      []decode.State
	bytes       []byte // keys and texts; none is written twice before the next Evaluate
	lists       []byte // the same for lists
	decimals    decode.Decimals
	asked       asked
	passed      []int // see PassOver
	lent        bool  // see Lend
}

// NewPreEvaluator returns a PreEvaluator for a source of a stage. It leaves the layout's Decimals alone: see Results.AddDecimals.
func NewPreEvaluator(stage *plan.Stage, source crdt.Source, layout decode.Layout) (*PreEvaluator, error) {
	s := new(PreEvaluator)
	if d := layout.Dialect.Decimals; d != nil {
		s.decimals = &decode.Decimals{Comma: d.Comma}
		layout.Dialect.Decimals = s.decimals
	}
	var err error
	s.k, err = New(stage, source, layout)
	if err != nil {
		return nil, err
	}
	return s, nil
}

// SkipHashes leaves the records' hashes zero. Points then cannot distinguish histories of a log: use it only for points
// that are never stored or compared.
func (s *PreEvaluator) SkipHashes() { s.k.unhashed = true }

// keepBytes bounds the memory for keys and texts that an Results keeps for the next stretch: large texts are rare.
const keepBytes = 1 << 20

// lookAhead is how many records before its turn a record is prefetched.
const lookAhead = 4

// Evaluate overwrites to with the results for the records.
func (s *PreEvaluator) Evaluate(records []log.Record, to *Results) {
	if to.lent {
		panic("evaluator: what was taken is written over before it was folded")
	}
	args := s.k.Width()
	to.evaluations = slices.Grow(to.evaluations[:0], len(records))[:len(records)]
	to.args = slices.Grow(to.args[:0], args*len(records))[:args*len(records)]
	to.bytes, s.k.lists = emptied(to.bytes), emptied(to.lists)
	to.states = slices.Grow(to.states[:0], len(s.k.input.Fields)*len(records))
	clear(to.args)
	if s.k.call != nil {
		takes, _ := processor.SheetFields(s.k.input.Process)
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
		l.Args, l.Key = to.args[i*args:(i+1)*args], free
		if s.Partitions != nil && s.k.view != nil {
			s.k.view.Partition = s.Partitions[i]
		}
		s.k.evaluate(&records[i], l)
		if len(l.Key) <= cap(free) { // it was made in its place
			to.bytes = to.bytes[:len(to.bytes)+len(l.Key)]
		} else {
			l.Key = keep(to, l.Key)
		}
		for k := range l.Args {
			if l.Args[k].Kind() == crdt.KindText {
				l.Args[k] = own(to, l.Args[k])
			}
		}
		if start := len(to.states); l.States != nil {
			to.states = append(to.states, l.States...)
			l.States = to.states[start:]
		}
		if s.k.call != nil && l.Decision.Outcome == crdt.Counted {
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
func keep[T string | []byte](l *Results, s T) []byte {
	start := len(l.bytes)
	l.bytes = append(l.bytes, s...)
	return l.bytes[start:len(l.bytes):len(l.bytes)]
}

// At returns the result for record number i.
func (l *Results) At(i int) *Result { return &l.evaluations[i] }

// Lend notes that a batch still needs the results, so that Evaluate refuses to overwrite them until Release. It reports whether that is new.
func (l *Results) Lend() bool {
	was := l.lent
	l.lent = true
	return !was
}

// Release ends a Lend.
func (l *Results) Release() { l.lent = false }

// AddDecimals adds to d what the numbers in the records have shown of their notation.
func (l *Results) AddDecimals(d *decode.Decimals) { d.Add(&l.decimals) }
