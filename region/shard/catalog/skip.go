package catalog

import (
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/internal/lists"
)

// A skip is a Verdict by which an operator lets a generation go past the records that halt it, up to an offset of a log. It changes no
// record's outcome, so shards need not agree on it, and one entry is enough. A log keeps only its highest skip.

// NewSkip returns the skip of a source's records up to and including an offset.
func NewSkip(id crdt.GenerationID, s crdt.Source, offset, now int64) Verdict {
	return Verdict{Generation: id, Source: LogOf(s), Offset: offset, Finding: Skipped, Time: now}
}

// HasCases reports whether a generation has any verdict besides skips.
func (r *Catalog) HasCases(id crdt.GenerationID) bool {
	return slices.ContainsFunc(r.verdicts[id], func(v Verdict) bool { return v.Finding != Skipped })
}

// SkipsBelow returns the offset below which no record halts a source.
func (r *Catalog) SkipsBelow(id crdt.GenerationID, s crdt.Source) int64 {
	return skipsBelow(r.verdicts[id], LogOf(s))
}

func skipsBelow(list []Verdict, log crdt.Source) int64 {
	if v, ok := lists.Find(list, func(v Verdict) bool { return v.Finding == Skipped && v.Source == log }); ok {
		return v.Offset + 1
	}
	return 0
}

// withSkip enters a skip into a generation's verdicts, unless they have a higher one, or another verdict on its record.
func withSkip(list []Verdict, skip Verdict) []Verdict {
	if _, taken := slices.BinarySearchFunc(list, skip, CompareVerdicts); taken || skip.Offset < skipsBelow(list, skip.Source) {
		return list
	}
	list = slices.DeleteFunc(list, func(v Verdict) bool { return v.Finding == Skipped && v.Source == skip.Source })
	i, _ := slices.BinarySearchFunc(list, skip, CompareVerdicts)
	return slices.Insert(list, i, skip)
}

// admitSkip is AdmitVerdict for a skip. taken says that its record has a verdict already.
func (r *Catalog) admitSkip(skip Verdict, taken bool) error {
	switch below := r.SkipsBelow(skip.Generation, skip.Source); {
	case skip.Offset < below:
		return NoChange{}
	case taken:
		return fmt.Errorf("the record at offset %d has crashed the job's UDF, and has a verdict for that: skip up to the next offset", skip.Offset)
	case below == 0 && len(r.Verdicts()) >= maxVerdicts:
		return fmt.Errorf("all jobs together have reached the limit of %d skips and verdicts: replay a job that has many", maxVerdicts)
	}
	return nil
}

// SkipFormat returns the format that a command needs because it has a skip, or 0.
func SkipFormat(command Body) uint32 {
	var verdicts []Verdict
	switch c := command.(type) {
	case *EnterVerdict:
		verdicts = []Verdict{c.Verdict}
	case *TellVerdicts:
		verdicts = c.Verdicts
	}
	if slices.ContainsFunc(verdicts, func(v Verdict) bool { return v.Finding == Skipped }) {
		return format.Newest
	}
	return 0
}
