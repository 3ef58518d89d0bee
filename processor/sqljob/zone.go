package sqljob

import (
	"slices"
	"time"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/internal/zone"
	"github.com/watershed-db/watershed/processor/sql"
)

// followZones is followZone for the windows of each view.
func (s *script) followZones() {
	for _, v := range append(slices.Clip(s.below), nil) {
		followZone(lists.Filter(s.stages, func(own *stage) bool { return own.cuts() && s.views.owners[own.windows] == v }))
	}
}

// followZone shifts a view's windows that are shorter than a day, so that they end with its local days: an hour of UTC would lie in two days
// of Kathmandu. All windows of one length move alike, since joins compare them. One that the SQL has shifted itself stays.
func followZone(stages []*stage) {
	days, ok := lists.Find(stages, func(s *stage) bool { return s.cuts() && s.windowZone() != nil })
	if !ok {
		return
	}
	name := days.windowZone()
	place, err := zone.Load(name.Text)
	if err != nil { // the job's parser reports it
		return
	}
	shorter := lists.Filter(stages, func(s *stage) bool {
		return s.cuts() && s.windows.call.Kind == "tumble" && !s.windows.ofDays() && !s.hasOffset()
	})
	shifts := lists.Map(shorter, func(s *stage) int64 { return shiftIn(place, s.windows.call.Args[0].(*sql.Interval).Millis) })
	if slices.Contains(shifts, noShift) { // the others would no longer lie within those
		return
	}
	for i, s := range shorter {
		if shifts[i] != 0 {
			s.windows.node.add(text(name, "offset", strict.FormatDuration(shifts[i])))
			s.windows.followsZone = true
		}
	}
}

// windowZone returns the zone that a view gives the stage's windows, or nil.
func (s *stage) windowZone() *sql.Literal { return optionAt(s.options, "window.zone") }

// hasOffset reports whether the SQL shifts the windows that the stage cuts, in their call or by an option.
func (s *stage) hasOffset() bool {
	call := s.windows.call
	return slices.Contains(windowFields[call.Kind][:len(call.Args)], "offset") || hasOption(s.options, "window", "offset")
}

const noShift = -1

// shiftIn returns the offset at which windows of a size end at each midnight of a zone, in summer and winter, or noShift. It asks about
// a fixed year, so that the translation never changes.
func shiftIn(place *time.Location, size int64) int64 {
	if size <= 0 || day%size != 0 {
		return noShift
	}
	at := func(month time.Month) int64 { return time.Date(2025, month, 15, 0, 0, 0, 0, place).UnixMilli() % size }
	if at(time.January) != at(time.July) {
		return noShift
	}
	return at(time.January)
}
