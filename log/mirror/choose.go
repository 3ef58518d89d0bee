package mirror

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/log"
)

const (
	// lostAfter is how many times in a row an origin must fail to answer before its records are read from another copy.
	lostAfter = 2
	// minTimeout is the shortest time to wait for a cluster that is asked once a heartbeat.
	minTimeout = 500 * time.Millisecond
)

// errSwitchFeed ends an attempt because the topic should be read from another cluster.
var errSwitchFeed = errors.New("the mirror is switching to another Kafka cluster to read the topic from; no action is needed")

// relays reports whether another region's copy is being read.
func (c *copier) relays() bool {
	return c.upstream != nil && c.upstream.region() != c.m.config.From.Region
}

// choose decides what the next attempt reads: the origin if it answers, otherwise the copy that goes furthest, if it goes
// further than this region's own. Whatever it decides, the attempt continues from the end of the local copy, so a wrong
// choice costs only time.
func (c *copier) choose(ctx context.Context) error {
	config := &c.m.config
	if len(config.Others) > 0 {
		if err := c.pingOrigin(ctx); err != nil {
			if c.lost() {
				if f := c.furthest(ctx); f != nil {
					c.upstream = f
					return nil
				}
			}
			return fmt.Errorf("region %s does not respond, and no other reachable region has mirrored more of its records: %w", config.From.Region, err)
		}
	}
	client, err := c.m.config.From.Client()
	if err != nil {
		return err
	}
	maps.DeleteFunc(c.stopped, func(s stop, _ bool) bool { return s.at != config.From.Region })
	c.upstream = &originUpstream{config: config, client: client, topic: c.topic}
	return nil
}

// lost reports whether the origin has not answered for a while.
func (c *copier) lost() bool { return c.missedHeartbeats >= lostAfter }

// pingOrigin asks the origin for the topic, and counts how many times in a row it has not answered.
func (c *copier) pingOrigin(ctx context.Context) error {
	err := c.m.ping(ctx, c.topic)
	if err == nil {
		c.missedHeartbeats = 0
		return nil
	}
	c.missedHeartbeats++
	return err
}

// ping returns nil if the origin answers a question about a topic. "No such topic" is an answer too.
func (m *Mirror) ping(ctx context.Context, topic string) error {
	client, err := m.config.From.Client()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, max(m.config.Heartbeat, minTimeout))
	defer cancel()
	if _, err = client.Spans(ctx, topic); errors.Is(err, log.ErrUnknownTopic) {
		return nil
	}
	return err
}

// furthest returns the other region's copy that has most of what the local one lacks, or nil if none has anything.
func (c *copier) furthest(ctx context.Context) upstream {
	from := c.m.config.From.Region
	own, err := c.reaches(ctx, c.m.to)
	if err != nil {
		return nil
	}
	var best *relayUpstream
	var most int64
	for _, o := range c.m.config.Others {
		client, err := o.Client()
		if err != nil {
			continue
		}
		theirs, err := c.reaches(ctx, client)
		if err != nil {
			c.logger.Debug("another region's copy can't be looked at", "region", o.Region, "error", err)
			continue
		}
		var gain int64
		for i, r := range theirs {
			if !c.stopped[stop{from, i}] && !c.stopped[stop{o.Region, i}] {
				gain += missingOffsets(own, i, r)
			}
		}
		if gain > most {
			best, most = &relayUpstream{Copies: NewCopies(client, from), client: client, holder: o.Region, topic: c.topic}, gain
		}
	}
	if best == nil { // not an upstream that holds a nil pointer
		return nil
	}
	return best
}

func (c *copier) reaches(ctx context.Context, cluster log.Cluster) (map[int32]Reach, error) {
	ctx, cancel := context.WithTimeout(ctx, max(standbyHeartbeats*c.m.config.Heartbeat, minTimeout))
	defer cancel()
	return NewCopies(cluster, c.m.config.From.Region).reaches(ctx, c.topic)
}

// missingOffsets returns how many offsets of a partition another region's copy has and the local one lacks. Copies of topics that
// were created at different times can't be compared.
func missingOffsets(own map[int32]Reach, i int32, theirs Reach) int64 {
	mine, ok := own[i]
	switch {
	case !ok:
		return theirs.Next + 1 // even an empty copy says which topic it is a copy of
	case mine.TopicID != theirs.TopicID:
		return 0
	}
	return max(0, theirs.Next-mine.Next)
}

// untilOriginAnswers returns a context that ends, with errSwitchFeed as its cause, when the origin answers again. The returned function
// stops watching.
func (c *copier) untilOriginAnswers(ctx context.Context) (context.Context, func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	stop := clock.Beside(ctx, func(ctx context.Context) {
		for clock.Sleep(ctx, c.m.config.Heartbeat) {
			if c.m.ping(ctx, c.topic) == nil {
				cancel(errSwitchFeed)
			}
		}
	})
	return ctx, func() { stop(); cancel(nil) }
}
