package keyspace

// Placer does what Window.Place does, and is fast when most records fall in the same slice as the previous one. It is not
// safe for concurrent use.
type Placer struct {
	window   Window
	lateness int64
	step     int64 // the length of a slice; 0 where every record is placed anew

	// Records in [from, to) go to class 0 of time while the watermark is below open.
	from, to, time, open int64
}

// usualTime bounds the times and durations that a Placer computes with, so that nothing overflows.
const usualTime = 1 << 60

// Placer returns a Placer for a lateness.
func (w Window) Placer(lateness int64) Placer {
	p := Placer{window: w, lateness: lateness}
	if w.Plain() && w.Size < usualTime && lateness < usualTime {
		p.step = w.Period()
	}
	return p
}

// Place is Window.Place.
func (p *Placer) Place(et, watermark int64) (time int64, class uint16, ok bool) {
	if et >= p.from && et < p.to && watermark < p.open {
		return p.time, 0, true
	}
	return p.placeAndCache(et, watermark)
}

func (p *Placer) placeAndCache(et, watermark int64) (time int64, class uint16, ok bool) {
	time, class, ok = p.window.Place(et, watermark, p.lateness)
	if p.step > 0 && et > -usualTime && et < usualTime {
		p.from = et - floorMod(et, p.step)
		p.to, p.time, p.open = p.from+p.step, time, p.from+p.step+p.lateness
	}
	return time, class, ok
}
