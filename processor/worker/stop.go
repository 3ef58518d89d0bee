package worker

import (
	"cmp"
	"maps"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/log"
)

// stops are Assigned.Stops. They are replaced, never changed.
type stops struct {
	offsets  map[crdt.Source]int64
	replaced chan struct{}
}

// setStops makes the feeder's tasks follow new stops.
func (f *feeder) setStops(offsets map[crdt.Source]int64) {
	before := f.stops.Load()
	if before != nil && maps.Equal(before.offsets, offsets) {
		return
	}
	f.stops.Store(&stops{offsets, make(chan struct{})})
	if before != nil {
		close(before.replaced)
	}
}

// followStops takes the feeder's present stops. Records that the task has skipped have to be read again.
func (t *task) followStops() {
	t.stops = *t.f.stops.Load()
	if t.ending == nil && slices.ContainsFunc(t.sources, func(s *source) bool { return s.skips }) {
		t.end(errRestart)
	}
}

// atStops reports whether every source has reached its stop.
func (t *task) atStops() bool {
	return len(t.stops.offsets) > 0 && lists.All(t.sources, func(s *source) bool { return s.skips || s.taken >= t.stops.offsets[s.ID] })
}

// beforeStop returns those of a source's next records that may be taken.
func (t *task) beforeStop(s *source, records []log.Record) []log.Record {
	stop, ok := t.stops.offsets[s.ID]
	if !ok {
		return records
	}
	return recordsBelow(records, stop)
}

// recordsBelow returns the first of some consecutive records, up to an offset.
func recordsBelow(records []log.Record, stop int64) []log.Record {
	n, _ := slices.BinarySearchFunc(records, stop, func(r log.Record, stop int64) int { return cmp.Compare(r.Offset, stop) })
	return records[:n]
}
