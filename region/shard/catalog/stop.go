package catalog

import (
	"cmp"
	"encoding/binary"
	"math"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/internal/lists"
)

// Stop is where all shards of both generations of a Rescale wait. Rows are a function of it, so there they have the same ones. It is immutable.
type Stop struct {
	Offsets Offsets     // a partition that is not listed stays at its first point
	Times   []StopTimes // by region
}

// StopTimes are the times of a generation that do not follow from its offsets.
type StopTimes struct {
	Region             crdt.RegionID // "" unless the job is regional
	Watermark, Partial int64
	Expired            int64 // a ttl has removed the events up to here
}

func compareStopTimes(a, b StopTimes) int { return cmp.Compare(a.Region, b.Region) }

// TimesOf returns the times of a region, or the least ones if it has none.
func (s Stop) TimesOf(region crdt.RegionID) StopTimes {
	if t, ok := lists.Find(s.Times, func(t StopTimes) bool { return t.Region == region }); ok {
		return t
	}
	return StopTimes{region, crdt.MinTime, crdt.MinTime, crdt.MinTime}
}

// Max returns the first Stop that is behind neither of two.
func (s Stop) Max(o Stop) Stop {
	all := slices.Concat(s.Times, o.Times)
	slices.SortFunc(all, compareStopTimes)
	var times []StopTimes
	for _, t := range all {
		if n := len(times); n > 0 && times[n-1].Region == t.Region {
			last := times[n-1]
			times[n-1] = StopTimes{t.Region, max(last.Watermark, t.Watermark), max(last.Partial, t.Partial), max(last.Expired, t.Expired)}
		} else {
			times = append(times, t)
		}
	}
	return Stop{s.Offsets.Max(o.Offsets), times}
}

// Equal reports whether two Stops are the same.
func (s Stop) Equal(o Stop) bool {
	return slices.Equal(s.Offsets, o.Offsets) && slices.Equal(s.Times, o.Times)
}

func (s Stop) appendTo(b []byte) []byte {
	return wire.AppendList(s.Offsets.AppendTo(b), s.Times, func(t StopTimes, b []byte) []byte {
		b = binary.AppendVarint(wire.AppendBytes(b, t.Region), t.Watermark)
		return binary.AppendVarint(binary.AppendVarint(b, t.Partial), t.Expired)
	})
}

func (r *Reader) stop() Stop {
	return Stop{r.Offsets(), wire.List(&r.Reader, math.MaxUint16, func() StopTimes {
		return StopTimes{crdt.RegionID(r.Text(MaxName)), r.Varint(), r.Varint(), r.Varint()}
	}, compareStopTimes)}
}
