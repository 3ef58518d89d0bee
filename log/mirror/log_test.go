package mirror

import (
	"sync/atomic"
	"testing"

	"github.com/hashicorp/go-hclog"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/log/kafka"
)

// The ends of many partitions take as many requests as one, and only copies that have grown are read.
func TestEndsAreAskedForTogether(t *testing.T) {
	const partitions = 8
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(partitions, Topic(origin.Region, origin.Topic)))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cluster.Close)
	client, err := kafka.Dial(t.Context(), kafka.Config{Brokers: cluster.ListenAddrs()}, hclog.NewNullLogger())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	var list []log.Partition
	grow := func(p int32, end int64) {
		o := origin
		o.Index = p
		writeTo(t, client, log.Partition{Topic: Topic(o.Region, o.Topic), Index: p}, marked(o, Progress{From: end, Next: end, End: end, Offset: end}))
	}
	for p := range int32(partitions) {
		list = append(list, log.Partition{Topic: origin.Topic, Index: p})
		grow(p, 7)
	}
	list = append(list, log.Partition{Topic: "not copied"}) // a topic takes two requests, for starts and ends
	var asked, fetched atomic.Int64
	cluster.Control(func(r kmsg.Request) (kmsg.Response, error, bool) {
		cluster.KeepControl()
		switch r.(type) {
		case *kmsg.ListOffsetsRequest:
			asked.Add(1)
		case *kmsg.FetchRequest:
			fetched.Add(1)
		}
		return nil, nil, false
	})
	ends := NewLog(client, origin.Region)
	look := func() map[log.Partition]log.End {
		asked.Store(0)
		fetched.Store(0)
		out, err := ends.Ends(t.Context(), list...)
		if err != nil || len(out) != partitions {
			t.Fatalf("%v, %v", out, err)
		}
		return out
	}
	if out := look(); out[list[3]].Committed != 7 {
		t.Errorf("ends %v", out)
	}
	if look(); asked.Load() > 4 || fetched.Load() > 0 {
		t.Errorf("%d times asked for ends, %d times read where nothing has changed", asked.Load(), fetched.Load())
	}
	grow(3, 9)
	if out := look(); out[list[3]].Committed != 9 || out[list[4]].Committed != 7 {
		t.Errorf("ends %v", out)
	}
}
