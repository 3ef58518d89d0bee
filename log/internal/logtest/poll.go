package logtest

import (
	"context"
	"math"
	"os"
	"slices"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
)

// Logger returns a logger that is silent unless WATERSHED_TEST_LOG is set.
func Logger(t *testing.T) hclog.Logger {
	level := hclog.Off
	if os.Getenv("WATERSHED_TEST_LOG") != "" {
		level = hclog.Debug
	}
	return hclog.New(&hclog.LoggerOptions{Name: t.Name(), Level: level})
}

// Poll polls until it has at least n records or a partition stops. It returns copies of the records, and why it stopped.
func Poll(t *testing.T, r log.Consumer, n int) (records []log.Record, stopped error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), within)
	defer cancel()
	for len(records) < n {
		batches, err := r.Poll(ctx, 100)
		if err != nil {
			t.Fatalf("after %d records: %v", len(records), err)
		}
		for _, b := range batches {
			if b.Err != nil {
				return records, b.Err
			}
			for i := range b.Records {
				records = append(records, b.Records[i].Clone())
			}
		}
	}
	return records, nil
}

// Read is Poll for partitions that must not stop.
func Read(t *testing.T, r log.Consumer, n int) []log.Record {
	t.Helper()
	records, stopped := Poll(t, r, n)
	must(t, "read", stopped)
	return records
}

// WantStop demands that a partition stops for a reason, before any further record.
func WantStop(t *testing.T, r log.Consumer, why error) {
	t.Helper()
	records, stopped := Poll(t, r, math.MaxInt)
	wantErr(t, stopped, why)
	if len(records) > 0 {
		t.Errorf("%d records came before the partition stopped", len(records))
	}
}

// wantRead demands that a consumer returns just these records next.
func wantRead(t *testing.T, r log.Consumer, want ...log.Record) {
	t.Helper()
	var h crdt.Hasher
	got := Read(t, r, len(want))
	if !slices.EqualFunc(got, want, func(a, b log.Record) bool { return a.Hash(&h) == b.Hash(&h) }) {
		t.Errorf("read %.20q from offset %d, want %.20q from %d", values(got), got[0].Offset, values(want), want[0].Offset)
	}
}

func values(records []log.Record) (list []string) {
	for _, r := range records {
		list = append(list, string(r.Value))
	}
	return list
}
