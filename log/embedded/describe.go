package embedded

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// describeTopics answers in kfake's place, in one page. kfake gives null for a partition's eligible leaders, at which Java's admin client
// fails, and Flink with it.
func describeTopics(cluster *kfake.Cluster, in *kmsg.DescribeTopicPartitionsRequest) kmsg.Response {
	out := in.ResponseKind().(*kmsg.DescribeTopicPartitionsResponse)
	for _, asked := range in.Topics {
		topic := kmsg.NewDescribeTopicPartitionsResponseTopic()
		topic.Topic = &asked.Topic
		if info := cluster.TopicInfo(asked.Topic); info != nil {
			topic.TopicID = info.TopicID
		} else {
			topic.ErrorCode = kerr.UnknownTopicOrPartition.Code
		}
		for _, p := range cluster.PartitionInfos(asked.Topic) {
			topic.Partitions = append(topic.Partitions, kmsg.DescribeTopicPartitionsResponseTopicPartition{
				Partition: p.Partition, LeaderID: p.Leader, LeaderEpoch: p.Epoch, Replicas: []int32{p.Leader}, ISR: []int32{p.Leader},
				EligibleLeaderReplicas: []int32{}, LastKnownELR: []int32{},
			})
		}
		out.Topics = append(out.Topics, topic)
	}
	return out
}
