package kafka

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/log"
)

// Ends returns where partitions end. It leaves out partitions whose leader does not answer, and fails if none answers.
//
// It asks for Committed first. A log does not get shorter, so if that Committed is not below Written, no transaction was open
// when the brokers answered.
func (c *Client) Ends(ctx context.Context, partitions ...log.Partition) (map[log.Partition]log.End, error) {
	return c.listEnds(ctx, topicsOf(partitions)).of(partitions)
}

// WrittenEnds returns the log.End.Written of every partition of some topics, also of one that was added a moment ago. It leaves out topics
// that do not exist, and fails unless all other partitions answer.
func (c *Client) WrittenEnds(ctx context.Context, topics ...string) (map[log.Partition]int64, error) {
	ends := map[log.Partition]int64{}
	if len(topics) == 0 {
		return ends, nil
	}
	described, err := c.lookUp(kadm.WithAuthorizedOps(ctx), topics...) // that option bypasses the client's cache
	if err != nil || len(described) == 0 {
		return ends, err
	}
	listed, err := c.adm.ListEndOffsets(ctx, described.Names()...)
	if err != nil {
		return nil, fmt.Errorf("list ends: %w", err)
	}
	for topic, d := range described {
		if d.Err != nil {
			return nil, fmt.Errorf("describe topic %s: %w", topic, d.Err)
		}
		for index := range d.Partitions {
			p := log.Partition{Topic: topic, Index: index}
			end, ok := offsetOf(listed, p)
			if !ok {
				return nil, fmt.Errorf("partition %s is new, or its leader does not answer", p)
			}
			ends[p] = end
		}
	}
	return ends, nil
}

func topicsOf(partitions []log.Partition) (topics []string) {
	for _, p := range partitions {
		topics = append(topics, p.Topic)
	}
	slices.Sort(topics)
	return slices.Compact(topics)
}

// listedEnds is what brokers have said about the ends of some topics.
type listedEnds struct {
	committed, written kadm.ListedOffsets
	err                error
}

func (c *Client) listEnds(ctx context.Context, topics []string) listedEnds {
	if len(topics) == 0 {
		return listedEnds{}
	}
	committed, err := c.adm.ListCommittedOffsets(ctx, topics...) // an error may come with the answers of other brokers
	if len(committed) == 0 && err != nil {
		return listedEnds{err: fmt.Errorf("list the partitions' last stable offsets: %w", err)}
	}
	written, err := c.adm.ListEndOffsets(ctx, topics...)
	if len(written) == 0 && err != nil {
		return listedEnds{err: fmt.Errorf("list ends: %w", err)}
	}
	return listedEnds{committed: committed, written: written}
}

func (l listedEnds) of(partitions []log.Partition) (map[log.Partition]log.End, error) {
	if l.err != nil {
		return nil, l.err
	}
	out := make(map[log.Partition]log.End, len(partitions))
	for _, p := range partitions {
		below, ok := offsetOf(l.committed, p)
		end, known := offsetOf(l.written, p)
		if ok && known {
			out[p] = log.End{Committed: below, Written: end}
		}
	}
	return out, nil
}

// roundEvery is the least time between two questions about the ends of the same topics.
const roundEvery = 200 * time.Millisecond

// round is a question about ends that has yet to be asked. Its answer is set when done is closed.
type round struct {
	wanted bool
	listedEnds
	done chan struct{}
}

// Ends implements log.Cluster. Calls about the same topics share a question, which is asked after all of them began: an earlier answer
// would not prove that a source is idle.
func (c *Cached) Ends(ctx context.Context, partitions ...log.Partition) (map[log.Partition]log.End, error) {
	topics := topicsOf(partitions)
	key := strings.Join(topics, ",")
	c.mu.Lock()
	r := c.rounds[key]
	if r == nil {
		r = &round{done: make(chan struct{})}
		c.rounds[key] = r
		go c.askRounds(key, topics)
	}
	r.wanted = true
	c.mu.Unlock()
	if err := clock.Await(ctx, r.done); err != nil {
		return nil, fmt.Errorf("list ends: %w", err)
	}
	return r.of(partitions)
}

// askRounds asks about topics until nobody has waited for a round.
func (c *Cached) askRounds(key string, topics []string) {
	for ; ; time.Sleep(roundEvery) {
		c.mu.Lock()
		r := c.rounds[key]
		if !r.wanted {
			delete(c.rounds, key)
			c.mu.Unlock()
			return
		}
		c.rounds[key] = &round{done: make(chan struct{})}
		c.mu.Unlock()
		go func() {
			defer close(r.done)
			ctx, cancel := context.WithTimeout(context.Background(), lookupTimeout)
			defer cancel()
			r.listedEnds = c.listEnds(ctx, topics)
		}()
	}
}

func offsetOf(listed kadm.ListedOffsets, p log.Partition) (offset int64, ok bool) {
	o, ok := listed.Lookup(p.Topic, p.Index)
	return o.Offset, ok && o.Err == nil && o.Offset >= 0
}
