package evaluator

import (
	"strconv"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/record"
	"github.com/watershed-db/watershed/processor/rowheader"
)

// duplicates is what an evaluator needs to count a row once although every region's topic has it. processor/DESIGN.md has the two ways.
type duplicates struct {
	address []byte // of the source's topic; nil if the input takes duplicates too

	id []byte // scratch, for an input with UniqueRows
}

func newDuplicates(stage *plan.Stage, source crdt.Source, deployment string) (d duplicates) {
	in := &stage.Inputs[source.Input]
	if deployment != "" && stage.Plan.SkipsDuplicates(in) {
		d.address = rowheader.Address(deployment, source.Region, in.Topic)
	}
	return d
}

// FlatRow identifies and ranks a version of another job's flat row. It is zero for any other record.
type FlatRow struct {
	Named bool
	ID    [record.HashSize]byte
	Rank  int64
}

// completeRank puts a complete version above all partial ones.
const completeRank = maxRevision + 1

// skipsDuplicate reports whether a record is left to the home region of its row. An input with UniqueRows notes the row's identity
// instead, if the record has one.
func (k *Evaluator) skipsDuplicate(r *log.Record, l *Result) bool {
	d := &k.duplicates
	if k.input.UniqueRows {
		l.FlatRow = d.identify(r.Headers)
		if l.FlatRow.Named {
			return false
		}
	}
	return len(r.Headers) > 0 && d.address != nil && rowheader.IsDuplicate(r.Headers, d.address)
}

func (d *duplicates) identify(headers []crdt.Header) FlatRow {
	var row FlatRow
	var hasName, hasRevision bool
	d.id = d.id[:0]
	for _, h := range headers {
		switch h.Key {
		case rowheader.Job, rowheader.Generation, rowheader.Row: // a pipe's function adds a second Row, which numbers its results
			d.id = append(append(d.id, h.Value...), 0)
			hasName = hasName || h.Key == rowheader.Row
		case rowheader.Revision:
			revision, err := strconv.ParseInt(string(h.Value), 10, 64)
			hasRevision = err == nil
			row.Rank |= revision & maxRevision
		case rowheader.Complete:
			if string(h.Value) == "true" {
				row.Rank |= completeRank
			}
		}
	}
	if !hasName || !hasRevision {
		return FlatRow{}
	}
	row.Named = true
	record.AppendHash(row.ID[:0], d.id)
	return row
}
