package kafka

import (
	"context"
	"fmt"
	"maps"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"golang.org/x/sync/singleflight"
)

// sharedFor is how long one copy of a topic's metadata serves all who ask. With metadataAge it stays below proofPause.
const sharedFor = 50 * time.Millisecond

// recentTopics shares the metadata of topics among those who ask about one partition each. The library copies all partitions for each
// question, so opening a topic would cost by their square.
type recentTopics struct {
	asking singleflight.Group
	mu     sync.Mutex
	known  map[string]recentTopic
}

type recentTopic struct {
	kadm.TopicDetail
	at time.Time
}

func (t recentTopic) old() bool { return time.Since(t.at) > sharedFor }

// topic returns a topic's metadata, which nobody may change. A topic that does not exist has no partitions.
func (c *Client) topic(ctx context.Context, name string) (kadm.TopicDetail, error) {
	r := &c.recent
	r.mu.Lock()
	known := r.known[name]
	r.mu.Unlock()
	if !known.old() {
		return known.TopicDetail, nil
	}
	answer := r.asking.DoChan(name, func() (any, error) {
		ctx, cancel := context.WithTimeout(context.Background(), lookupTimeout)
		defer cancel()
		found, err := c.details(ctx, name)
		if topic, ok := found[name]; ok {
			r.keep(name, topic)
		}
		return found[name], err
	})
	select {
	case a := <-answer:
		return a.Val.(kadm.TopicDetail), a.Err
	case <-ctx.Done():
		return kadm.TopicDetail{}, fmt.Errorf("look up topic %s: %w", name, ctx.Err())
	}
}

func (r *recentTopics) keep(name string, topic kadm.TopicDetail) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.known == nil {
		r.known = make(map[string]recentTopic)
	}
	maps.DeleteFunc(r.known, func(_ string, t recentTopic) bool { return t.old() })
	r.known[name] = recentTopic{topic, time.Now()}
}
