package outbox

import (
	"testing"

	"github.com/watershed-db/watershed/crdt"
)

func TestTheSentWatermarkWaitsForUnsentRows(t *testing.T) {
	const lastBatch, partial, watermark = 10, 20, 30
	for name, c := range map[string]struct {
		edit  func(*State)
		emits bool
		want  int64
	}{
		"all is sent":          {func(*State) {}, true, watermark},
		"changes wait":         {func(o *State) { o.Pending = 1 }, true, lastBatch},
		"a batch is open":      {func(o *State) { o.Open = new(OpenPlan) }, true, lastBatch},
		"the sink is unknown":  {func(o *State) { o.PendingRepair.Unsure = true }, true, crdt.MinTime},
		"nothing is sent":      {func(o *State) { *o = New() }, true, crdt.MinTime},
		"a former owner":       {func(*State) {}, false, crdt.MinTime},
		"it follows the owner": {func(o *State) { o.Full = 5 }, false, 5},
	} {
		o := New()
		o.Full, o.Release = GlobalEnd, o.Release.To(lastBatch, partial)
		c.edit(&o)
		if got := o.SentWatermark(watermark, c.emits); got != c.want {
			t.Errorf("%s: %d, want %d", name, got, c.want)
		}
	}
}
