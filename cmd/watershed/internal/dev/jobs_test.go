package dev

import (
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/watershed-db/watershed/log/kafka"
	"github.com/watershed-db/watershed/processor/job"
)

// For a moment, a Kafka that has just started has no brokers for a topic.
func TestATopicWaitsForTheBrokers(t *testing.T) {
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1))
	if err != nil {
		t.Fatal(err)
	}
	defer cluster.Close()
	refuse := 2
	cluster.ControlKey(int16(kmsg.CreateTopics), func(in kmsg.Request) (kmsg.Response, error, bool) {
		cluster.KeepControl()
		if refuse--; refuse < 0 {
			return nil, nil, false
		}
		request := in.(*kmsg.CreateTopicsRequest)
		answer := request.ResponseKind().(*kmsg.CreateTopicsResponse)
		for _, topic := range request.Topics {
			refused := kmsg.NewCreateTopicsResponseTopic()
			refused.Topic, refused.ErrorCode = topic.Topic, kerr.InvalidReplicationFactor.Code
			answer.Topics = append(answer.Topics, refused)
		}
		return answer, nil, true
	})
	client, err := kafka.Dial(t.Context(), kafka.Config{Brokers: cluster.ListenAddrs()}, hclog.NewNullLogger())
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	d := &Deployment{options: Options{Partitions: 2}}
	if err := d.makeTopic(t.Context(), client, "orders"); err != nil {
		t.Fatal(err)
	}
	if names, err := client.Names(t.Context()); err != nil || len(names) != 1 || refuse >= 0 {
		t.Errorf("topics %q, %v, and %d refusals are left", names, err, refuse)
	}
	if settings, err := client.Settings(t.Context(), "orders"); err != nil || settings["retention.ms"] != "-1" {
		t.Errorf("records are dropped after %q ms, %v", settings["retention.ms"], err)
	}
}

func TestATopicByShardGetsAPartitionForEach(t *testing.T) {
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "old"))
	if err != nil {
		t.Fatal(err)
	}
	defer cluster.Close()
	j, err := job.LoadJob("job", []byte(`{name: a, window: {tumbling: 1m}, sources: [{topic: in, format: json, time: at, key: [k], aggregates: {n: count()}}],
  emit: {sinks: [{kafka: {topic: old, partition_by: shard}}, {kafka: {topic: new, partition_by: shard}}, {kafka: {topic: keyed}}]}}`))
	if err != nil {
		t.Fatal(err)
	}
	d := &Deployment{layout: &layout{Shards: 5}, options: Options{Partitions: 2, ReadyWithin: time.Hour, Logger: hclog.NewNullLogger(),
		Kafka: map[string][]string{"a": cluster.ListenAddrs()}}}
	if err := d.makeTopics(t.Context(), &regionLayout{Name: "a"}, []jobFile{{job: j}}); err != nil {
		t.Fatal(err)
	}
	for topic, want := range map[string]int{"old": 5, "new": 5, "keyed": 2} {
		if got := len(cluster.PartitionInfos(topic)); got != want {
			t.Errorf("topic %s has %d partitions, want %d", topic, got, want)
		}
	}
}
