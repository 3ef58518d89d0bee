package kafka

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/log"
)

var (
	_ log.Inspector      = (*Client)(nil)
	_ log.OffsetReporter = (*Transactor)(nil)
)

// Inspect implements log.Inspector. It sends each leader one request, and another if a partition's leader epoch has risen.
func (c *Client) Inspect(ctx context.Context, earlier map[string]log.Extent) (map[string]log.Inspection, error) {
	if len(earlier) == 0 {
		return nil, nil
	}
	lookup, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	topics, err := c.lookUp(lookup, lists.SortedKeys(earlier)...)
	if err != nil {
		return nil, err
	}
	marks := c.listMarks(lookup, topics)
	truncated := c.compareMarks(ctx, earlier, marks)
	out := make(map[string]log.Inspection, len(earlier))
	for name, before := range earlier {
		topic, exists := topics[name]
		if topic.Err != nil {
			continue
		}
		now := log.Inspection{Extent: log.Extent{ID: log.TopicID(topic.ID), Marks: make([]log.Mark, len(topic.Partitions))}}
		for i := range now.Marks {
			now.Marks[i] = marks[log.Partition{Topic: name, Index: int32(i)}]
		}
		switch {
		case !exists && (before.ID != log.TopicID{} || len(before.Marks) > 0):
			now.Loss = log.ErrUnknownTopic
		case before.ID.Contradicts(now.ID):
			now.Loss = log.ErrTopicReplaced
		default:
			now.Loss = truncated[name]
		}
		out[name] = now
	}
	return out, nil
}

// listMarks returns the high watermarks of the partitions that answer, each with its leader epoch.
func (c *Client) listMarks(ctx context.Context, topics kadm.TopicDetails) map[log.Partition]log.Mark {
	req := kmsg.NewPtrListOffsetsRequest()
	for name, topic := range topics {
		of := kmsg.ListOffsetsRequestTopic{Topic: name}
		for index, p := range topic.Partitions {
			if p.Leader >= 0 {
				partition := kmsg.NewListOffsetsRequestTopicPartition()
				partition.Partition, partition.Timestamp = index, -1 // the end
				of.Partitions = append(of.Partitions, partition)
			}
		}
		if len(of.Partitions) > 0 {
			req.Topics = append(req.Topics, of)
		}
	}
	marks := map[log.Partition]log.Mark{}
	if len(req.Topics) == 0 {
		return marks
	}
	for _, shard := range c.cl.RequestSharded(ctx, req) {
		if shard.Err != nil {
			continue
		}
		for _, t := range shard.Resp.(*kmsg.ListOffsetsResponse).Topics {
			for _, p := range t.Partitions {
				if p.ErrorCode != 0 || p.Offset < 0 {
					continue
				}
				mark := log.Mark{End: p.Offset}
				if p.LeaderEpoch >= 0 {
					mark.Epoch, mark.EpochEnd = p.LeaderEpoch, p.Offset
				}
				marks[log.Partition{Topic: t.Topic, Index: p.Partition}] = mark
			}
		}
	}
	return marks
}

// compareMarks returns the truncations that present marks show, by topic. Where a partition has a new leader epoch, it asks where the earlier
// one has ended, as consumers do (KIP-320). If that gets no response, it removes the present mark, so that the earlier one is compared again.
func (c *Client) compareMarks(ctx context.Context, earlier map[string]log.Extent, marks map[log.Partition]log.Mark) map[string]error {
	truncated := map[string]error{}
	var ask kadm.OffsetForLeaderEpochRequest
	for p, now := range marks {
		if int(p.Index) >= len(earlier[p.Topic].Marks) {
			continue
		}
		switch before := earlier[p.Topic].Marks[p.Index]; {
		case now.End < before.End:
			truncated[p.Topic] = fmt.Errorf("%w: partition %d was truncated: it now ends at offset %d, but had reached offset %d; Watershed automatically writes the sink's missing rows again, if they are within the job's `retention`", log.ErrTruncated, p.Index, now.End, before.End)
		case before.EpochEnd > 0 && now.Epoch > before.Epoch:
			ask.Add(p.Topic, p.Index, before.Epoch)
		}
	}
	if len(ask) == 0 {
		return truncated
	}
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	ends, _ := c.adm.OffsetForLeaderEpoch(ctx, ask) // an error may come with the responses of other brokers
	for topic, partitions := range ask {
		for index, epoch := range partitions {
			reached := earlier[topic].Marks[index].EpochEnd
			switch end, answered := ends[topic][index]; {
			case !answered || end.Err != nil:
				delete(marks, log.Partition{Topic: topic, Index: index})
			case end.EndOffset >= 0 && end.EndOffset < reached:
				truncated[topic] = fmt.Errorf("%w: partition %d has lost records: its leader epoch %d now ends at offset %d, but had reached offset %d; Watershed automatically writes the sink's missing rows again, if they are within the job's `retention`", log.ErrTruncated, index, epoch,
					end.EndOffset, reached)
			}
		}
	}
	return truncated
}
