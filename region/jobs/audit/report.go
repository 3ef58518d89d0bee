package audit

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/zeebo/xxh3"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/wan/digest"
)

const (
	// maxDifferences and maxGaps bound a report. maxText bounds a reason, and each aggregate of a value.
	maxDifferences, maxGaps, maxText = 100, 1000, 300
	progressEvery                    = time.Second
)

// Send sends a message to the caller of an audit.
type Send func(*watershedv1.AuditResponse) error

// report gathers what an audit finds. It is safe for concurrent use.
type report struct {
	done, total atomic.Int64

	mu    sync.Mutex
	found watershedv1.AuditReport
}

// reporting runs an audit, and sends its progress and then its report.
func reporting(ctx context.Context, send Send, audit func(context.Context, *report)) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	r := &report{}
	progress := func() *watershedv1.AuditResponse {
		return &watershedv1.AuditResponse{Done: r.done.Load(), Total: r.total.Load()}
	}
	stop := clock.Beside(ctx, func(ctx context.Context) {
		for pause := time.Duration(0); clock.Sleep(ctx, pause); pause = progressEvery {
			if err := send(progress()); err != nil {
				cancel(err)
			}
		}
	})
	audit(ctx, r)
	if stop(); ctx.Err() != nil {
		return context.Cause(ctx)
	}
	last := progress()
	last.Report = r.sorted()
	return send(last)
}

// add takes the result of comparing a part's copies in two holders.
func (r *report) add(p part, found digest.Result, holders ...string) {
	x := &watershedv1.AuditReport{Cells: found.Cells, More: len(found.Differences) >= whole.Differences && !found.Rest.Empty()}
	for _, d := range found.Differences {
		x.Differences = append(x.Differences, p.difference(d, holders...))
	}
	r.merge(x)
}

func (r *report) gap(g *watershedv1.AuditGap) {
	r.merge(&watershedv1.AuditReport{Gaps: []*watershedv1.AuditGap{g}})
}

// merge adds another report. Gaps that differ only in their shards and times become one.
func (r *report) merge(x *watershedv1.AuditReport) {
	r.mu.Lock()
	defer r.mu.Unlock()
	all := &r.found
	all.Cells, all.Sources = all.Cells+x.GetCells(), all.Sources+x.GetSources()
	room := maxDifferences - len(all.Differences)
	all.More = all.More || x.GetMore() || len(x.GetDifferences()) > room
	all.Differences = append(all.Differences, x.GetDifferences()[:min(room, len(x.GetDifferences()))]...)
	for _, g := range x.GetGaps() {
		g.Reason = short(g.Reason)
		i := slices.IndexFunc(all.Gaps, func(known *watershedv1.AuditGap) bool { return compareGaps(known, g) == 0 })
		switch {
		case i >= 0:
			known := all.Gaps[i]
			known.Shards = append(known.Shards, g.Shards...)
			if known.EndsAfterMs != nil && g.GetEndsAfterMs() < known.GetEndsAfterMs() || g.EndsAfterMs == nil {
				known.EndsAfterMs = g.EndsAfterMs
			}
			if known.EndsByMs != nil && g.GetEndsByMs() > known.GetEndsByMs() || g.EndsByMs == nil {
				known.EndsByMs = g.EndsByMs
			}
		case len(all.Gaps) < maxGaps:
			all.Gaps = append(all.Gaps, g)
		}
	}
}

func compareGaps(a, b *watershedv1.AuditGap) int {
	return cmp.Or(cmp.Compare(a.Generation, b.Generation), cmp.Compare(a.Against, b.Against), cmp.Compare(a.Origin, b.Origin),
		cmp.Compare(a.Reason, b.Reason))
}

// full reports whether the report takes no more differences, and notes that the search ends for that.
func (r *report) full() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	full := len(r.found.Differences) == maxDifferences
	r.found.More = r.found.More || full
	return full
}

// sorted returns the report, in an order that does not depend on timing. Nothing may be added any more.
func (r *report) sorted() *watershedv1.AuditReport {
	slices.SortFunc(r.found.Gaps, compareGaps)
	for _, g := range r.found.Gaps {
		slices.Sort(g.Shards)
		g.Shards = slices.Compact(g.Shards)
	}
	slices.SortFunc(r.found.Differences, func(a, b *watershedv1.AuditDifference) int {
		return cmp.Or(cmp.Compare(a.Generation, b.Generation), cmp.Compare(a.GetWindowEndMs(), b.GetWindowEndMs()), cmp.Compare(a.Shard, b.Shard),
			cmp.Compare(a.Origin, b.Origin), cmp.Compare(a.Source, b.Source), cmp.Compare(a.String(), b.String()))
	})
	return &r.found
}

func (p part) gap(against, reason string) *watershedv1.AuditGap {
	return &watershedv1.AuditGap{Generation: p.name, Shards: []uint32{uint32(p.shard)}, Origin: string(p.origin), Against: against, Reason: reason}
}

// difference describes a slot that differs in two holders.
func (p part) difference(d digest.Difference, holders ...string) *watershedv1.AuditDifference {
	out := &watershedv1.AuditDifference{Generation: p.name, Shard: uint32(p.shard), Origin: string(p.origin),
		Key: fmt.Sprintf(`{"$bytes":"%x"}`, d.Slot.Key)}
	stage, own := stageOf(p.spec.Plan, p.edge, d.Slot.Key)
	if p.edge == 0 && stage.Prefix != "" {
		out.Generation += ", stage " + stage.Label()
	}
	if key, err := stage.DecodeKey(own); err == nil { // the key itself may be what was damaged
		out.Key = strings.ToValidUTF8(string(rows.NewJSON(stage).AppendKey(nil, key)), "?")
	}
	switch w := stage.Window; w.Kind {
	case keyspace.Global:
	case keyspace.Session:
		out.WindowStartMs, out.WindowEndMs = new(w.SlotStart(d.Slot.Time)), new(d.Slot.Time-w.Size)
	default:
		first, last := w.Windows(d.Slot.Time, d.Slot.Class)
		out.WindowStartMs, out.WindowEndMs = new(w.Start(first)), &last
	}
	for i, holder := range holders {
		out.Values = append(out.Values, &watershedv1.AuditValue{Holder: holder, Value: d.Values[i]})
	}
	return out
}

// describer returns what describes a stream's current cell for people. The hash tells cells apart whose results are equal, or cut.
func describer(p *plan.Plan, edge int, at rows.Stream) func(encoded []byte) string {
	return func(encoded []byte) string {
		hash := xxh3.Hash(encoded) >> 32
		cell, err := crdt.DecodeCell(encoded)
		if err != nil {
			return fmt.Sprintf("(unreadable, hash %08x)", hash)
		}
		stage, _ := stageOf(p, edge, at.Slot().Key)
		if stage.Keys().Named && cell.Columns() > 0 { // it keeps the values of one record or row
			return fmt.Sprintf("%s (records %d, hash %08x)", short(string(cell.Result(0).AppendJSON(nil))), cell.Records, hash)
		}
		var text strings.Builder
		for i := range min(cell.Columns(), len(stage.Aggregation().Aggregates)) {
			fmt.Fprintf(&text, "%s=%s ", stage.Aggregation().Aggregates[i].Name, short(string(cell.Result(i).AppendJSON(nil))))
		}
		return fmt.Sprintf("%s(records %d, hash %08x)", text.String(), cell.Records, hash)
	}
}

// short returns a text that a message can carry.
func short(text string) string {
	if len(text) > maxText {
		text = text[:maxText] + "..."
	}
	return strings.ToValidUTF8(text, "?")
}
