package outbox

import (
	"encoding/binary"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// Release says which rows of the windows below its cursor an outlet has, if it gets them one by one (plan.Delivery.ByRow). Its cursor
// is then beyond the watermark, and a row goes when its Due is passed. The zero Release is that of any other outlet.
type Release struct {
	ByRow bool
	// The rows that are due by Shown were sent, and those that are due by Final were sent complete. Shown is never below Final.
	Final, Shown int64
}

// Times returns Final and Shown, which are crdt.MinTime until a plan has set them.
func (r Release) Times() (final, shown int64) {
	if !r.ByRow {
		return crdt.MinTime, crdt.MinTime
	}
	return r.Final, r.Shown
}

// To returns the Release once the watermarks have reached some times. It never goes back.
func (r Release) To(watermark, partial int64) Release {
	final, shown := r.Times()
	return Release{ByRow: true, Final: max(final, watermark), Shown: max(shown, watermark, partial)}
}

// PlannedRelease returns the Release as it is once the open plan is done.
func (o *State) PlannedRelease() Release {
	if o.Open != nil && !o.Void {
		return o.releasing
	}
	return o.Release
}

// SentWatermark returns the watermark up to which a sink has the rows of a job that Freezes, given that of their stage. In a region that
// does not send them, the cursor follows the owner's.
func (o *State) SentWatermark(watermark int64, emits bool) int64 {
	switch {
	case emits && (o.From != "" || o.PendingRepair.Unsure || o.PendingRepair.Lacks()):
		return crdt.MinTime
	case o.Full < GlobalEnd-1:
		return o.Full
	case !emits:
		return crdt.MinTime
	case o.Open == nil && o.Pending == 0:
		return watermark
	}
	final, _ := o.Release.Times()
	return min(final, watermark)
}

// mayRelease reports whether a plan releases no row that the watermarks have yet to pass, and takes none back.
func (s *Step) mayRelease(r Release) bool {
	if !r.ByRow || !s.Delivery.ByRow {
		return r.ByRow == s.Delivery.ByRow
	}
	most := s.Release.To(s.PartialWatermark, s.PartialWatermark)
	return r == s.Release.To(r.Final, r.Shown) && r.Shown <= most.Shown
}

// retreat takes the Release back with the cursors. The rows of the windows up to t are all due by then.
func (r *Release) retreat(t int64) {
	if r.ByRow {
		r.Final, r.Shown = min(r.Final, t), min(r.Shown, t)
	}
}

func (r Release) append(b []byte) []byte {
	if b = wire.AppendBool(b, r.ByRow); !r.ByRow {
		return b
	}
	return binary.AppendVarint(binary.AppendVarint(b, r.Final), r.Shown)
}

func readRelease(r *catalog.Reader) Release {
	if !r.Bool() {
		return Release{}
	}
	return Release{ByRow: true, Final: r.Varint(), Shown: r.Varint()}
}

// Delivering reports whether an entry of a shard's log releases single rows.
func Delivering(c Body) bool {
	plan, ok := bare(c).(*Batch)
	return ok && plan.Release.ByRow
}
