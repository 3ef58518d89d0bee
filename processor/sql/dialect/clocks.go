package dialect

import (
	"cmp"

	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/sql"
)

// withSteadyClocks returns a relation with local windows, in which a record is invalid if a change of the clocks gives it other windows in
// Flink. It returns nil if there is no such record.
func (r *result) withSteadyClocks(f *sql.From) *sql.From {
	w := f.Window
	winter, summer := offsets(r.Zone)
	if r.Edition < Faithful || winter == summer || len(w.Args) == 0 {
		return nil
	}
	var reach int64 // of a window that may lie across a change
	switch period, size := lengthsOf(w); {
	case w.Kind != "session" && period%day == 0:
		return nil
	case size > day:
		refuse(w, "steps of whole days, or a time zone without summer time", "windows of more than a day in the time zone %s are not supported", r.Zone)
	case w.Kind == "session" || w.Kind == "hop" || hasOffset(w):
		reach = size
	}
	invalid := "that repeats when summer time ends"
	if reach > 0 {
		invalid += ", and those within " + strict.FormatDuration(reach) + " of any change,"
	}
	r.note(w, "replaced: Flink's windows where the clocks are changed. Records of the hour %s are invalid. In the time zone UTC all count", invalid)

	q := &sql.Select{Pos: w.Pos, Items: []sql.Item{{Expr: &sql.Star{Pos: w.Pos}}}, From: f}
	q.Where = r.OnSteadyClocks(reference(w.Time), max(winter, summer)-min(winter, summer), reach)
	f.Window = nil
	return &sql.From{Name: sql.Name{Pos: f.Name.Pos}, Query: q, As: cmp.Or(f.As, f.Name), Window: w}
}
