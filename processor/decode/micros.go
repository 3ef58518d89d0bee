package decode

import "github.com/watershed-db/watershed/processor/times"

// SetMicros notes the microseconds beyond the milliseconds of a field that is an Instant. Whoever sets such a field calls it.
func (r *Row) SetMicros(field int, us int64) {
	if r.micros == nil && us == 0 {
		return
	}
	if r.micros == nil {
		r.micros = make([]int64, len(r.Values))
	}
	r.micros[field] = us
}

// Micros returns the microseconds, 0 to 999, beyond the milliseconds of a field's time. unit is that of a plain number.
func (r *Row) Micros(field int, unit string) int64 {
	v := r.Values[field]
	switch r.States[field] {
	case Instant:
		if r.micros == nil {
			return 0
		}
		return r.micros[field]
	case Days, Millis:
		return 0
	case Micros:
		unit = "us"
	case Nanos:
		unit = "ns"
	}
	return times.CutOff(v, unit)
}

// micros returns what convert cuts off an Instant.
func (u *timeUnits) micros(v int64) int64 {
	return (v - u.by*times.FloorDiv(v, u.by)) * 1000 / u.by
}
