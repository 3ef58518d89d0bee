package switching

import (
	"maps"
	"slices"

	"github.com/watershed-db/watershed/crdt"
)

// Extent says how far a generation is in some copies of shards: one, those of a region, or all. It is immutable.
type Extent struct {
	Closed    int64 // the greatest watermark, partial ones included
	Watermark int64 // the least
	Final     int64 // windows that end up to here take no more records in any copy
	Horizon   int64 // the greatest
	WholeFrom int64 // windows that begin earlier may lack records; crdt.MaxTime while that is not known
	Folded    int64 // a fold has taken the events before this time in every copy
	Shown     int64 // a sink may have rows of the windows that end up to here
	Sent      int64 // the Senders have nothing left to send up to here
	// Senders are the shards whose rows one of the copies sends, sorted. While a shard changes hands, none may.
	Senders []uint32
	Logs    map[crdt.Source]Offsets // by registry.LogOf; nil unless they were asked for
}

// Offsets are the least and the greatest position of the copies in one log.
type Offsets struct{ Least, Greatest int64 }

// Nowhere is the Extent of no copy. Merging it changes nothing.
func Nowhere() Extent {
	return Extent{Closed: crdt.MinTime, Watermark: crdt.MaxTime, Final: crdt.MaxTime, Horizon: crdt.MinTime, WholeFrom: crdt.MinTime,
		Folded: crdt.MaxTime, Shown: crdt.MinTime, Sent: crdt.MaxTime}
}

// Merge returns the Extent of the copies of both.
func (a Extent) Merge(b Extent) Extent {
	senders := slices.Concat(a.Senders, b.Senders)
	slices.Sort(senders)
	both := Extent{
		Closed: max(a.Closed, b.Closed), Watermark: min(a.Watermark, b.Watermark), Final: min(a.Final, b.Final),
		Horizon: max(a.Horizon, b.Horizon), WholeFrom: max(a.WholeFrom, b.WholeFrom), Folded: min(a.Folded, b.Folded),
		Shown: max(a.Shown, b.Shown), Sent: min(a.Sent, b.Sent), Senders: slices.Compact(senders), Logs: maps.Clone(a.Logs),
	}
	for log, at := range b.Logs {
		both.AddLog(log, at)
	}
	return both
}

// AddLog counts positions in a log. It is for an Extent that is being made.
func (a *Extent) AddLog(log crdt.Source, at Offsets) {
	if a.Logs == nil {
		a.Logs = map[crdt.Source]Offsets{}
	}
	if known, ok := a.Logs[log]; ok {
		at = Offsets{min(at.Least, known.Least), max(at.Greatest, known.Greatest)}
	}
	a.Logs[log] = at
}
