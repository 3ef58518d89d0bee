package catalog

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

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
	Skipped                      // an operator lets its log go past the records up to it, of any input; see skip.go
)

// String returns the finding's name, which is a label of a metric.
func (f Finding) String() string { return [...]string{"", "open", "passed", "dismissed", "skipped"}[f] }

// Verdict is the catalog's decision about one record of a job. One entry opens it, and a second one decides it; see
// region/shard/verdict.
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
	if r.Err == nil && (v.Finding < Open || v.Finding > Skipped) {
		r.Fail("a verdict with the finding %d", v.Finding)
	}
	v.Case, v.Time, v.Reason = r.Take16(), r.Varint(), r.Text(MaxVerdictReason)
	return v
}

// VerdictsOf lists the verdicts of a generation, in order.
func (r *Catalog) VerdictsOf(id crdt.GenerationID) []Verdict { return r.verdicts[id] }

// Passed lists the ascending offsets of a source's records that are skipped.
func (r *Catalog) Passed(id crdt.GenerationID, s crdt.Source) (offsets []int64) {
	for _, v := range r.verdicts[id] {
		if v.Source == s && v.Finding == Passed {
			offsets = append(offsets, v.Offset)
		}
	}
	return offsets
}

// Verdicts lists the verdicts of all live jobs, in order.
func (r *Catalog) Verdicts() (list []Verdict) {
	for _, e := range r.live {
		list = append(list, r.verdicts[e.Generation]...)
	}
	slices.SortFunc(list, CompareVerdicts)
	return list
}

// enterVerdict applies an entry about a verdict; the catalog must be a clone.
func (r *Catalog) enterVerdict(e Entry) {
	value := Reader{wire.Reader{B: e.File}}
	v := value.Verdict()
	if value.Done() != nil {
		return // an entry is only made of a verdict, and checked when it is decoded
	}
	list := slices.Clone(r.verdicts[v.Generation])
	switch i, known := slices.BinarySearchFunc(list, v, CompareVerdicts); {
	case v.Finding == Skipped:
		list = withSkip(list, v)
	case !known:
		list = slices.Insert(list, i, v)
	case list[i].Finding == Open: // the other side of a fork changes no decision
		list[i] = v
	}
	of := map[crdt.GenerationID][]Verdict{}
	maps.Copy(of, r.verdicts)
	of[v.Generation] = list
	r.verdicts = of
}

// Bounds of verdicts. Beyond the first two, the processor counts as broken, not the records.
const (
	MaxVerdictsPerHour = 10 // of one source
	MaxVerdictsPerJob  = 1000
	maxVerdicts        = 20_000 // of all jobs: shards are told of them in one command
)

// EnterVerdict is the command that opens a case, or decides one.
type EnterVerdict struct {
	Epoch   uint64 // of the owner
	Verdict Verdict
}

// AppendBody appends the command's encoding.
func (c *EnterVerdict) AppendBody(b []byte) []byte {
	return c.Verdict.AppendTo(binary.AppendUvarint(b, c.Epoch))
}

// ReadBody decodes what AppendBody wrote.
func (c *EnterVerdict) ReadBody(r *Reader) { c.Epoch, c.Verdict = r.Uvarint(), r.Verdict() }

// Prepare implements Command.
func (c *EnterVerdict) Prepare(o Owner) (Command, error) {
	c.Epoch = o.Epoch
	return c, nil
}

// Raise implements Command.
func (c *EnterVerdict) Raise(epoch uint64) { c.Epoch = max(c.Epoch, epoch) }

// Entry opens or decides the case, if AdmitVerdict allows it.
func (c *EnterVerdict) Entry(r *Catalog, _ Deployment) (Entry, error) {
	v, e := c.Verdict, r.Next(c.Epoch, VerdictEntered)
	if err := r.AdmitVerdict(v); err != nil {
		return Entry{}, err
	}
	if v.Finding == Open {
		v.Case = e.Generation
	}
	e.File = v.AppendTo(nil)
	return e, nil
}

// AdmitVerdict returns why the catalog does not accept a verdict, or nil. That is NoChange if it has the verdict already, or a
// later decision on its record.
func (r *Catalog) AdmitVerdict(v Verdict) error {
	if !slices.ContainsFunc(r.Jobs(), func(e Entry) bool { return e.Generation == v.Generation }) {
		return errors.New("the record no longer needs to be skipped: its job no longer exists")
	}
	list := r.VerdictsOf(v.Generation)
	i, known := slices.BinarySearchFunc(list, v, CompareVerdicts)
	switch {
	case v.Finding == Skipped:
		return r.admitSkip(v, known)
	case known && (v.Finding == Open || list[i].Finding != Open):
		return NoChange{}
	case v.Finding == Open:
		return r.roomForCase(v)
	case !known || list[i].Case != v.Case: // the entry that the shards were told of was rolled back, so they may have continued
		return errors.New("a record that crashes the UDF process is not skipped yet: the proposal to skip it was rolled back or replaced while the regions voted, so they must vote again")
	}
	return nil
}

// roomForCase returns why another case may not be opened, or nil.
func (r *Catalog) roomForCase(v Verdict) error {
	list, lately := r.VerdictsOf(v.Generation), 0
	for _, x := range list {
		if x.Source != v.Source {
			continue
		}
		if x.Finding == Open {
			return fmt.Errorf("the record at offset %d crashes the UDF process, and can't be skipped yet. Its partition waits, because the regions must first agree on whether to skip another such record, at offset %d", v.Offset, x.Offset)
		}
		if age := v.Time - x.Time; max(age, -age) < time.Hour.Milliseconds() {
			lately++
		}
	}
	switch {
	case lately >= MaxVerdictsPerHour:
		return fmt.Errorf("%d records of the partition have crashed the UDF process within an hour, so the UDF is considered broken. No more records are skipped, and the partition stalls: fix the UDF", lately)
	case len(list) >= MaxVerdictsPerJob:
		return fmt.Errorf("the job has reached the limit of %d records that crash its UDF process. No more records are skipped, so the partition stalls: fix the UDF", len(list))
	case len(r.Verdicts()) >= maxVerdicts:
		return fmt.Errorf("all jobs together have reached the limit of %d records that crash a UDF process. No more records are skipped, so the partition stalls: fix the UDF", maxVerdicts)
	}
	return nil
}

// TellVerdicts tells a shard of the verdicts of all live jobs.
type TellVerdicts struct {
	At       crdt.GenerationID // see AsOf
	Verdicts []Verdict         // in order, without their reasons
}

// AppendBody appends the command's encoding.
func (t *TellVerdicts) AppendBody(b []byte) []byte {
	return wire.AppendList(append(b, t.At[:]...), t.Verdicts, Verdict.AppendTo)
}

// ReadBody decodes what AppendBody wrote.
func (t *TellVerdicts) ReadBody(r *Reader) {
	t.At = r.Take16()
	t.Verdicts = wire.List(&r.Reader, MaxSources, r.Verdict, CompareVerdicts)
}

// Fill implements Tell.
func (t *TellVerdicts) Fill(r *Catalog, at crdt.GenerationID) {
	t.At, t.Verdicts = at, r.Verdicts()
	for i := range t.Verdicts {
		t.Verdicts[i].Reason = ""
	}
}

// AsOf implements Tell.
func (t *TellVerdicts) AsOf() crdt.GenerationID { return t.At }

// Empty implements Tell.
func (t *TellVerdicts) Empty() bool { return len(t.Verdicts) == 0 }
