package groups

import "testing"

func TestAMoveIsReportedAlthoughTheGroupsRecordWasNeverStored(t *testing.T) {
	eachForm(t, func(w *world, _ *consumer) {
		clear(w.eu.mirror.groups)
		w.eu.members["app"] = true
		w.pass(10)
		if want := min(w.keys, 1); len(w.eu.restated) != want {
			w.Errorf("restated %v, want %d", w.eu.restated, want)
		}
	})
}
