package topic

import (
	"strconv"
	"testing"

	"github.com/hashicorp/go-hclog"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/emit/emittest"
)

func TestATopicKeepsTheSinkContract(t *testing.T) {
	emittest.Run(t, "kafka", emittest.Sink{New: func(t *testing.T) emittest.Target {
		k, addrs := newKafka(t)
		return emittest.Target{
			Sink:   "{kafka: {topic: out, from: owner}}",
			Opener: func() emit.Opener { return NewOpener(k.cluster, hclog.NewNullLogger()) },
			Read:   func() []emittest.Row { return committed(t, k) },
			Misshape: func() {
				cl, err := kgo.NewClient(kgo.SeedBrokers(addrs...))
				if err != nil {
					t.Fatal(err)
				}
				defer cl.Close()
				if _, err := kadm.NewClient(cl).DeleteTopic(t.Context(), "out"); err != nil {
					t.Fatal(err)
				}
			},
		}
	}})
}

// committed returns what a consumer of committed records gets.
func committed(t *testing.T, k *Opener) (rows []emittest.Row) {
	p := log.Partition{Topic: "out"}
	spans, err := k.cluster.Spans(t.Context(), p.Topic)
	if err != nil {
		t.Fatal(err)
	}
	for at := int64(0); at < spans[p].End; {
		records, next, err := k.cluster.Fetch(t.Context(), p, at, 1<<20)
		if err != nil {
			t.Fatal(err)
		}
		for _, r := range records {
			epoch, err := strconv.ParseUint(string(r.Headers[2].Value), 10, 64)
			if err != nil {
				t.Fatal(err)
			}
			row := emittest.FromJSON(t, r.Value, epoch)
			row.Generation = string(r.Headers[1].Value)
			rows = append(rows, row)
		}
		if next <= at {
			break
		}
		at = next
	}
	return rows
}
