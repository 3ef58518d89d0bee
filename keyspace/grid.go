package keyspace

import (
	"time"

	"github.com/watershed-db/watershed/crdt"
)

// Tumbling, hopping and cumulative windows begin and end on a regular grid of wall-clock time, which is in ms like event
// time, and equal to it without a zone. A bound is the first instant at which the zone's clocks show its wall-clock time or
// a later one. So bounds that the clocks skip coincide, and a bound that they show twice counts once.
//
// Windows of months have a wall-clock time on which every month has 31 days. The days that a month lacks are skipped, as hours are.

// Day is a day of wall-clock time in ms.
const Day = int64(24 * time.Hour / time.Millisecond)

// Month is a month of wall-clock time in ms, for a Window with Months. ShortestMonth is the part of it that is never skipped.
const Month, ShortestMonth = 31 * Day, 28 * Day

// regular reports whether wall-clock time is event time.
func (w Window) regular() bool { return w.Zone == nil && !w.Months }

// dated reports whether t is converted. Times far beyond the year 9999 occur only as limits.
func dated(t int64) bool { return t > -1<<50 && t < 1<<50 }

// wall returns the wall-clock time at t.
func (w Window) wall(t int64) int64 {
	if w.Zone != nil && dated(t) {
		t = w.shown(t)
	}
	if !w.Months || !dated(t) {
		return t
	}
	year, month, day := time.UnixMilli(t).UTC().Date()
	return (int64(year-1970)*12+int64(month-1))*Month + int64(day-1)*Day + floorMod(t, Day)
}

// instant returns the first t whose wall(t) is at or after a wall-clock time.
func (w Window) instant(wall int64) int64 {
	if w.Months && dated(wall) {
		rest := floorMod(wall, Month)
		first := time.Date(1970, time.January+time.Month((wall-rest)/Month), 1, 0, 0, 0, 0, time.UTC)
		wall = min(first.UnixMilli()+rest, first.AddDate(0, 1, 0).UnixMilli())
	}
	if w.Zone == nil || !dated(wall) {
		return wall
	}
	return w.firstShown(wall)
}

// shift returns how far the zone's clocks are ahead of UTC at t, in ms.
func shift(t time.Time) int64 {
	_, seconds := t.Zone()
	return int64(seconds) * 1000
}

// shown returns the latest time that the zone's clocks have shown up to t. It stands still while they repeat an hour.
func (w Window) shown(t int64) int64 {
	at := time.UnixMilli(t).In(w.Zone)
	shown := t + shift(at)
	if since, _ := at.ZoneBounds(); !since.IsZero() && t-since.UnixMilli() < Day {
		shown = max(shown, since.UnixMilli()-1+shift(since.Add(-time.Millisecond)))
	}
	return shown
}

// firstShown returns the first t whose shown(t) is at or after a time of the zone's clocks.
func (w Window) firstShown(wall int64) int64 {
	for from := wall - Day; ; { // no zone is a day ahead of UTC
		at := time.UnixMilli(from).In(w.Zone)
		t := max(from, wall-shift(at))
		_, until := at.ZoneBounds()
		end := until.UnixMilli()
		if end <= from { // on the last day of a leap year for which a zone has only a rule, package time ends the year a day early
			end += Day
		}
		if until.IsZero() || t < end {
			return t
		}
		from = end
	}
}

// alignDown returns the greatest time at or below t that is a multiple of step, plus offset.
func alignDown(t, step, offset int64) int64 {
	return subTime(t, floorMod(floorMod(t, step)-offset, step))
}

// step returns the wall-clock distance of neighbouring window ends.
func (w Window) step() int64 {
	if w.Every > 0 {
		return w.Every
	}
	return w.Size
}

// slices returns how many windows a slot can serve.
func (w Window) slices() int64 { return (w.Size + w.step() - 1) / w.step() }

// endAfter returns the wall-clock time of the first window end after t.
func (w Window) endAfter(t int64) int64 {
	wall, step := w.wall(t), w.step()
	return addTime(wall, step-floorMod(floorMod(wall, step)-w.Offset-w.Size, step))
}

// lastStart returns the wall-clock time at which the last window that holds t begins. It ends Size later.
func (w Window) lastStart(t int64) int64 {
	if w.Kind == Cumulative {
		return alignDown(w.wall(t), w.Size, w.Offset)
	}
	return alignDown(w.wall(t), w.step(), w.Offset)
}

// firstEnd returns the wall-clock time of the first window end that a slot at time can serve.
func (w Window) firstEnd(time int64) int64 {
	if w.Kind == Cumulative {
		return addTime(w.lastStart(subTime(time, 1)), w.Every)
	}
	return subTime(w.endAfter(subTime(time, 1)), (w.slices()-1)*w.step())
}

// placeOnGrid is Place for any window on a grid. The class counts the first windows of the slot that the record does not feed: those
// that are closed to it, and those that end at or before it.
func (w Window) placeOnGrid(et, watermark, lateness int64) (time int64, class uint16, ok bool) {
	time = w.EndOfLast(et)
	after := max(et, subTime(watermark, lateness))
	if after >= time || w.Kind == Tumbling {
		return time, 0, after < time
	}
	return time, uint16((w.endAfter(after) - w.firstEnd(time)) / w.Every), true
}

// EndOfLast returns the end of the last window that holds t, which is the time of t's slot. Infinite times stay as they are. It means
// nothing for Session and Global.
func (w Window) EndOfLast(t int64) int64 { return w.instant(addTime(w.lastStart(t), w.Size)) }

// LastEnd returns the greatest window end at or below t. Infinite times stay as they are. For Session it is the end of a cell, for Global
// crdt.MinTime.
func (w Window) LastEnd(t int64) int64 {
	if w.Kind == Global {
		return crdt.MinTime
	}
	return w.instant(alignDown(w.wall(t), w.step(), w.Offset+w.Size))
}

// NextEnd returns the least window end above t. Infinite times stay as they are. For Session it is the end of a cell, for Global
// crdt.MaxTime.
func (w Window) NextEnd(t int64) int64 {
	if w.Kind == Global {
		return crdt.MaxTime
	}
	return w.instant(w.endAfter(t))
}
