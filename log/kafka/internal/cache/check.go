package cache

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/log/kafka/internal/streak"
)

const (
	// firstPause and maxPause bound the pause before a check. checkWithin bounds one.
	firstPause, maxPause, checkWithin = 50 * time.Millisecond, time.Second, 10 * time.Second
)

// check finds out in the background whether the log fits a run that has no pieces yet. The run becomes live, or stops.
func (c *Cache) check(u *run) {
	ctx, cancel := context.WithCancel(c.ctx)
	u.stopCheck = cancel
	c.start(func() {
		defer cancel()
		route, head, err := c.locate(ctx, u.begin)
		c.mu.Lock()
		defer c.mu.Unlock()
		switch {
		case ctx.Err() != nil:
		case err != nil:
			c.stop(u, err)
		default:
			// What lay between the last record and where the cursors had come is read again: it may hold records now.
			u.knowledge, u.head = knowledge{true, route, unknownEnd}, head
			for _, k := range u.cursors {
				k.next = head
			}
			c.setLive(u, true)
		}
	})
}

// locate asks until it is known whether the log fits a position.
func (c *Cache) locate(ctx context.Context, pos log.Position) (route Route, head int64, err error) {
	var missing time.Time // since when the cluster has not known the topic
	var failed streak.Streak
	for backoff := (clock.Backoff{First: firstPause, Last: maxPause}); backoff.Sleep(ctx); {
		trying, cancel := context.WithTimeout(ctx, checkWithin)
		route, head, err = c.cluster.Locate(trying, pos)
		cancel()
		switch {
		case errors.Is(err, log.ErrRecordsGone) && pos.TopicID == (log.TopicID{}) && pos.Last != (crdt.Hash{}):
			pos.Last = crdt.Hash{} // without ids, nothing tells whether a log that has dropped the record is the same
		case log.Unfit(err): // the reader's own position decides, which may be an earlier one
			return route, 0, fmt.Errorf("%w: %v", log.ErrDoubtful, err)
		case err == nil || c.cluster.Refuses(err):
			return route, head, err
		case !errors.Is(err, log.ErrUnknownTopic):
			if lasting := failed.Add(err, time.Now()); lasting != nil {
				return route, 0, lasting
			}
			c.config.Logger.Debug("a partition can't be checked, trying again", "partition", pos.Partition, "error", err)
		case missing.IsZero():
			missing = time.Now()
			c.config.Logger.Warn("topic is missing", "partition", pos.Partition)
		case time.Since(missing) >= c.config.MissingAfter:
			return route, 0, log.ErrUnknownTopic
		}
	}
	return route, 0, ctx.Err()
}

// watchRoutes doubts runs whose partitions have moved. A leader that is cut off from its cluster goes on answering that there is nothing new.
func (c *Cache) watchRoutes() {
	for clock.Sleep(c.ctx, c.config.RoutesEvery) {
		byTopic := make(map[string][]*run)
		c.mu.Lock()
		for _, p := range c.partitions {
			byTopic[p.Topic] = append(byTopic[p.Topic], p.runs...)
		}
		c.mu.Unlock()
		for topic, runs := range byTopic {
			ctx, cancel := context.WithTimeout(c.ctx, checkWithin)
			routes, err := c.cluster.Routes(ctx, topic)
			cancel()
			if err != nil {
				continue // fetches find out what is wrong
			}
			c.mu.Lock()
			for _, u := range slices.DeleteFunc(runs, func(u *run) bool { return !u.checked || u.route == routes[u.of.Index] }) {
				c.doubt(u)
			}
			c.mu.Unlock()
		}
	}
}
