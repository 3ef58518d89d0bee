//go:build !nopulsar

package pulsar

import (
	"bytes"
	"errors"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	realpulsar "github.com/watershed-db/watershed/jepsen/pulsar"
	"github.com/watershed-db/watershed/log"
)

func TestAnAppenderKeepsRecordsOfAnyShapeAndSize(t *testing.T) {
	realpulsar.Need(t)
	f, ctx := newFixture(t), t.Context()
	must(t, f.CreateRoomyTopic(ctx, "letters"))
	w, err := f.Append(ctx, "letters")
	must(t, err)
	defer w.Close()
	want := []log.Message{{Key: []byte("\xff"), Value: []byte("\xfe")}, {}, {Value: bytes.Repeat([]byte("x"), 6<<20)}}
	for i := range want {
		want[i].Topic, want[i].Partition, want[i].Headers = "letters", log.AnyPartition, []crdt.Header{{Key: "reason", Value: []byte("invalid")}}
	}
	must(t, w.Write(ctx, want))
	must(t, w.Commit(ctx, log.Cursor{}))
	var got []log.Record
	at := int64(0)
	eventually(t, "all are read", func() bool {
		var some []log.Record
		some, at, err = f.Fetch(ctx, log.Partition{Topic: "letters"}, at, 1<<20)
		must(t, err)
		got = append(got, some...)
		return len(got) == len(want)
	})
	for i, r := range got {
		if !bytes.Equal(r.Value, want[i].Value) || string(r.Headers[0].Value) != "invalid" {
			t.Errorf("record %d has %d bytes, and the headers %s", i, len(r.Value), r.Headers)
		}
	}
	if err := w.Write(ctx, []log.Message{{Topic: "other"}}); !errors.Is(err, errors.ErrUnsupported) {
		t.Errorf("a message for another topic gives %v", err)
	}
}
