package kafka

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/watershed-db/watershed/log"
)

// Stored points have hashes of these values. A producer that stamps in microseconds writes such timestamps.
func TestTimestampsAfterTheYear2262AreReadAsInEveryRelease(t *testing.T) {
	for ms, want := range map[int64]int64{
		-1:                    log.NoTimestamp,
		0:                     0,
		9_223_372_036_854:     9_223_372_036_854,
		9_223_372_036_855:     log.NoTimestamp,
		1_700_000_000_000_000: 2_899_545_218_721,
	} {
		if got := toRecord(&kgo.Record{Timestamp: time.UnixMilli(ms)}, nil).Timestamp; got != want {
			t.Errorf("%d is read as %d, want %d", ms, got, want)
		}
	}
}
