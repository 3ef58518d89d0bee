package embedded

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestTopicsAreDescribedAsJavasClientNeedsIt(t *testing.T) {
	b, err := Start(Config{})
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close()
	client, err := kgo.NewClient(kgo.SeedBrokers(b.Addrs()...))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	if _, err := kadm.NewClient(client).CreateTopic(t.Context(), 2, 1, nil, "rides"); err != nil {
		t.Fatal(err)
	}
	in := kmsg.NewDescribeTopicPartitionsRequest()
	in.Topics = []kmsg.DescribeTopicPartitionsRequestTopic{{Topic: "rides"}, {Topic: "unknown"}}
	out, err := in.RequestWith(t.Context(), client)
	if err != nil || len(out.Topics) != 2 || len(out.Topics[0].Partitions) != 2 || out.Topics[1].ErrorCode != kerr.UnknownTopicOrPartition.Code {
		t.Fatalf("%+v: %v", out, err)
	}
	if p := out.Topics[0].Partitions[1]; p.EligibleLeaderReplicas == nil || p.LastKnownELR == nil {
		t.Errorf("a list is null: %#v", p)
	}
}
