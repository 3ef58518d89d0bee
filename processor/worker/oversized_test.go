package worker

import (
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"slices"
	"strings"
	"testing"

	dto "github.com/prometheus/client_model/go"

	"github.com/watershed-db/watershed/processor/deadletter"
)

const selectPipe = "{name: marks, from: {topic: events, format: json}, select: {k: k}, to: {topic: marked}}"

// produceLarge writes two events to each partition. The first has a k of that size, which does not compress.
func (b *bench) produceLarge(size int) {
	if err := b.client.GrowTopic(b.t.Context(), "events", 0, 2*size); err != nil {
		b.t.Fatal(err)
	}
	noise := make([]byte, size*3/4)
	rand.Read(noise)
	b.produce(4, func(i int) string {
		if i == 0 {
			return fmt.Sprintf(`{"ts":1000,"k":"%s"}`, base64.StdEncoding.EncodeToString(noise))
		}
		return event(i)
	})
	b.await("all is taken", func() bool { return b.everywhereAt(2) })
}

func TestARecordThatIsTooLargeGoesAsideAndBlocksNothing(t *testing.T) {
	for _, c := range []struct {
		file, topic, header string
		size, kept          int
	}{
		{withoutSideOutputs, deadletter.Topic, "job", 11 << 20, 11 << 20},
		{jobFile, "broken", "truncated", 2 << 20, 1 << 10},
		{selectPipe, deadletter.Topic, "reason", 2 << 20, 2 << 20},
	} {
		t.Run(c.header, func(t *testing.T) {
			b, _ := newPipeBench(t, 2)
			b.file = c.file
			b.start()
			defer b.stop()
			b.produceLarge(c.size)
			aside := b.committed(c.topic, 0)
			if len(aside) != 1 {
				t.Fatalf("%d records are aside", len(aside))
			}
			if r := aside[0]; len(r.Value)/c.kept != 1 || r.Headers[len(r.Headers)-1].Key != c.header {
				t.Errorf("the record has %d bytes, and the headers %s", len(r.Value), r.Headers)
			}
		})
	}
}

func TestARenamedFieldIsReportedUntilItIsBack(t *testing.T) {
	for name, file := range map[string]string{"counts": jobFile, "marks": selectPipe} {
		t.Run(name, func(t *testing.T) {
			b, _ := newPipeBench(t, 2)
			b.file = file
			b.start()
			defer b.stop()
			reported := func(partitions int) func() bool {
				return func() bool {
					warns := slices.ContainsFunc(b.region.reports, func(r Report) bool { return strings.Contains(fmt.Sprint(r.FieldStats), "k of events has disappeared") })
					var m dto.Metric
					err := b.worker.metrics.schemaChanges.WithLabelValues(name, "events").Write(&m)
					return err == nil && warns == (partitions > 0) && m.GetGauge().GetValue() == float64(partitions)
				}
			}
			b.produce(20, event)
			b.produce(20, func(i int) string { return strings.Replace(event(i), `"k"`, `"key"`, 1) })
			b.await("both partitions report it", reported(2))
			b.produce(2, event)
			b.await("none does", reported(0))
		})
	}
}
