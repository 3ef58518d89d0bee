package parts

import (
	"context"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/log/embedded"
	"github.com/watershed-db/watershed/log/kafka"
	"github.com/watershed-db/watershed/log/mirror"
)

// copyOf returns a client of a cluster with a copy of us-east's topic rides, in one life and with the given marks.
func copyOf(t *testing.T, life uint32, marks ...string) *kafka.Client {
	t.Helper()
	b, err := embedded.Start(embedded.Config{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(b.Close)
	client, err := kafka.Dial(t.Context(), kafka.Config{Brokers: b.Addrs()}, hclog.NewNullLogger())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	topic := mirror.Topic("us-east", "rides")
	if _, err := client.CreateTopic(t.Context(), topic, 1, 1, nil); err != nil {
		t.Fatal(err)
	}
	p, err := kafka.NewProducer(client, kafka.ProducerConfig{}, hclog.NewNullLogger())
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close()
	origin := mirror.Origin{Region: "us-east", Partition: log.Partition{Topic: "rides"}, TopicID: log.TopicID{1}, Life: life}
	for _, m := range marks {
		if err := p.Produce(t.Context(), []log.Message{{Topic: topic, Headers: []crdt.Header{
			{Key: mirror.OriginHeader, Value: origin.Append(nil)}, {Key: mirror.MarkHeader, Value: []byte(m)}}}}); err != nil {
			t.Fatal(err)
		}
	}
	return client
}

func mark(next int64) string { return string(mirror.Progress{Next: next, End: next}.Append(nil)) }

// If a copy is damaged, only its partition stops, and the others of its region are still read. The search for a position skips
// the damaged place.
func TestADamagedCopyStopsAlone(t *testing.T) {
	from := mirror.NewLog(copyOf(t, 0, mark(0), mark(0), mark(0), "damaged", mark(0), mark(0), mark(0), mark(0)), "us-east")
	r, err := from.Open(hclog.NewNullLogger())
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	if err := r.Assign(t.Context(), log.Position{Partition: log.Partition{Topic: "rides"}})[0]; err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	batches, err := r.Poll(ctx, 100)
	if err != nil {
		t.Fatal(err)
	}
	if err := batches[0].Err; !log.Unfit(err) {
		t.Errorf("tried again and again: %v", err)
	}
}

// Before a log is sealed its copies are read. If the copy has gone on with another topic, that is reported and not ignored. A
// log that was cut and sealed continues in the same topic, also in a copy that was created again. If another region was lost
// meanwhile, the topic may not be known.
func TestACopyThatWentOnWithAnotherTopicIsReportedNotIgnored(t *testing.T) {
	same, other := log.TopicID{1}.String(), log.TopicID{2}.String()
	for life, tries := range [][]struct {
		incarnation uint32
		topic       string
		ok          bool
	}{{{0, "", true}, {1, same, true}, {1, "", true}, {1, other, false}}, {{0, "", false}, {1, same, true}, {2, "", true}, {1, other, false}}} {
		k := &cluster{client: copyOf(t, uint32(life), mark(7))}
		for _, try := range tries {
			source := crdt.Source{Region: "us-east", Topic: "rides", Incarnation: try.incarnation}
			if _, ok, err := k.CopyEnd(t.Context(), source, try.topic); ok != try.ok || ok != (err == nil) {
				t.Errorf("life %d, %+v: %v, %v", life, try, ok, err)
			}
		}
	}
}
