package registry

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"maps"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
)

// MaxVerdictReason bounds the bytes of a Verdict's Reason.
const MaxVerdictReason = 400

// Finding is what the regions have agreed on about a record that crashes its processor.
type Finding uint8

// The findings. The numbers are on disk.
const (
	Open      Finding = iota + 1 // no shard goes over the record until it is decided
	Passed                       // it is invalid, and the function is not asked about it
	Dismissed                    // a shard has taken an answer to it, so it must be answered
)

// String returns the finding's name, which is a label of a metric.
func (f Finding) String() string { return [...]string{"", "open", "passed", "dismissed"}[f] }

// Verdict is the registry's decision about one record of a job. One entry opens it, and a second one decides it; see
// region/internal/state/verdict.
type Verdict struct {
	Generation crdt.GenerationID
	Source     crdt.Source
	Offset     int64
	Finding    Finding
	Case       crdt.GenerationID // the id of the entry that opened it
	Time       int64             // when it was opened, in ms; it only limits how many are opened
	Reason     string            // what the record did to the processor
}

// CompareVerdicts orders verdicts by generation, source and offset.
func CompareVerdicts(a, b Verdict) int {
	return cmp.Or(bytes.Compare(a.Generation[:], b.Generation[:]), crdt.CompareSources(a.Source, b.Source), cmp.Compare(a.Offset, b.Offset))
}

// AppendTo appends the verdict's encoding.
func (v Verdict) AppendTo(b []byte) []byte {
	b = binary.AppendUvarint(crdt.AppendSource(append(append(b, RecordVersion), v.Generation[:]...), v.Source), uint64(v.Offset))
	return wire.AppendBytes(binary.AppendVarint(append(append(b, byte(v.Finding)), v.Case[:]...), v.Time), v.Reason)
}

// Verdict takes a verdict.
func (r *Reader) Verdict() (v Verdict) {
	r.RecordVersion()
	v.Generation, v.Source, v.Offset = r.Take16(), r.Source(), int64(r.UvarintTo(1<<63-1))
	v.Finding = Finding(r.Byte())
	if r.Err == nil && (v.Finding < Open || v.Finding > Dismissed) {
		r.Fail("a verdict with the finding %d", v.Finding)
	}
	v.Case, v.Time, v.Reason = r.Take16(), r.Varint(), r.Text(MaxVerdictReason)
	return v
}

// verdicts are those of a registry. They are immutable.
type verdicts struct {
	at crdt.GenerationID // see VerdictAt
	of map[crdt.GenerationID][]Verdict
}

// VerdictsOf lists the verdicts of a generation, in order.
func (r *Registry) VerdictsOf(id crdt.GenerationID) []Verdict { return r.verdicts.of[id] }

// Passed lists the ascending offsets of a source's records that are skipped.
func (r *Registry) Passed(id crdt.GenerationID, s crdt.Source) (offsets []int64) {
	for _, v := range r.verdicts.of[id] {
		if v.Source == s && v.Finding == Passed {
			offsets = append(offsets, v.Offset)
		}
	}
	return offsets
}

// Verdicts lists the verdicts of all live jobs, in order.
func (r *Registry) Verdicts() (list []Verdict) {
	for _, e := range r.live {
		list = append(list, r.verdicts.of[e.Generation]...)
	}
	slices.SortFunc(list, CompareVerdicts)
	return list
}

// VerdictAt returns the id of the last entry about a verdict, or that of the first entry of the last epoch if that is later.
func (r *Registry) VerdictAt() crdt.GenerationID { return r.verdicts.at }

// verdict returns the verdict that an entry's File holds.
func (e *Entry) verdict() (Verdict, error) {
	value := Reader{wire.Reader{B: e.File}}
	v := value.Verdict()
	return v, value.Done()
}

// enterVerdict applies an entry about a verdict; the registry must be a clone.
func (r *Registry) enterVerdict(e Entry) {
	v, err := e.verdict()
	if err != nil {
		return // an entry is only made of a verdict, and checked when it is decoded
	}
	list := slices.Clone(r.verdicts.of[v.Generation])
	if i, known := slices.BinarySearchFunc(list, v, CompareVerdicts); known {
		list[i] = v
	} else {
		list = slices.Insert(list, i, v)
	}
	of := map[crdt.GenerationID][]Verdict{}
	maps.Copy(of, r.verdicts.of)
	of[v.Generation] = list
	r.verdicts = verdicts{e.Generation, of}
}
