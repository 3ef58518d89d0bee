package coordinator

import (
	"context"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/log"
)

// drawnLog has a letter for each offset: r for a record, m for a marker or an aborted record, and o for one of an open transaction.
type drawnLog string

func (l drawnLog) Fetch(_ context.Context, _ log.Partition, offset int64, _ int32) ([]log.Record, int64, error) {
	switch {
	case strings.Contains(string(l[:offset+1]), "o"):
		return nil, offset, nil
	case l[offset] == 'r':
		return []log.Record{{Offset: offset}}, offset + 1, nil
	}
	return nil, offset + 1, nil
}

func TestTheLastRecordIsFoundBeforeTheMarkers(t *testing.T) {
	const unknown = -1
	for drawn, want := range map[drawnLog]int64{"r": 1, "rrr": 3, "rrm": 2, "rmrmmmmmmmm": 3, "mmmmm": 0, "rmo": unknown, "rorm": unknown} {
		got, ok := afterLastRecord(t.Context(), drawn, log.Partition{}, int64(len(drawn)))
		if ok != (want != unknown) || (ok && got != want) {
			t.Errorf("%s: %d, %t, want %d", drawn, got, ok, want)
		}
	}
}

func TestOnlyTheMarkersAtTheEndCountAsRead(t *testing.T) {
	r := Reach{End: 6, empty: emptyRange{from: 1, to: 2}, tail: emptyRange{from: 5, to: 6}}
	for offset, want := range map[int64]int64{0: 0, 1: 2, 4: 4, 5: 6, 6: 6} {
		if got := r.Read(offset); got != want {
			t.Errorf("a reader at %d has come to %d, want %d", offset, got, want)
		}
	}
}
