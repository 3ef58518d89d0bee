package coordinator

import (
	"context"
	"errors"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/log"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
)

// RegionTopics is what a region's log says about some topics.
type RegionTopics struct {
	Region   crdt.RegionID
	Topics   map[string]log.Topic // without those that do not exist
	Archived bool                 // the region has an archive
	Err      error                // why the log has not answered
}

// Topics describes topics of this region for another one. Any node can answer.
func (c *Coordinator) Topics(ctx context.Context, names []string) *peerv1.TopicsResponse {
	known, err := c.o.Logs.Describe(ctx, names...)
	if err != nil {
		return &peerv1.TopicsResponse{Error: err.Error()}
	}
	out := &peerv1.TopicsResponse{Archived: c.o.Archived}
	for name, t := range known {
		m := &peerv1.TopicState{Name: name, Partitions: t.Partitions, Compacted: t.Compacted, RetentionMs: t.Retention}
		if t.Refused != nil {
			m.Refused = t.Refused.Error()
		}
		if name == sinks.RejectedTopic && t.ReadOnly { // it is of no use to the region then
			m.Partitions, m.Refused = 0, "the nodes may not write to it"
		}
		out.Topics = append(out.Topics, m)
	}
	return out
}

// DecodeTopics reads what Topics has returned in another region.
func DecodeTopics(region crdt.RegionID, m *peerv1.TopicsResponse) RegionTopics {
	out := RegionTopics{Region: region, Topics: map[string]log.Topic{}, Archived: m.GetArchived()}
	if m.GetError() != "" {
		out.Err = errors.New(m.GetError())
	}
	for _, x := range m.GetTopics() {
		t := log.Topic{Name: x.GetName(), Partitions: x.GetPartitions(), Compacted: x.GetCompacted(), Retention: x.GetRetentionMs()}
		if x.GetRefused() != "" {
			t.Refused = errors.New(x.GetRefused())
		}
		out.Topics[t.Name] = t
	}
	return out
}
