package player

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/watershed-db/watershed/failover/drill"
	"github.com/watershed-db/watershed/log"
)

// event is what a writer writes.
type event struct {
	Writer int `json:"writer,string"`
	Number int `json:"number"`
}

// copies finds the events that Kafka itself holds twice, as when a killed broker has forgotten a producer. A job is right to count both.
type copies struct {
	read     map[string]int64 // the next offset, by region
	seen     map[event]bool
	byWriter map[int]int
	all      int
}

func newCopies() *copies {
	return &copies{read: map[string]int64{}, seen: map[event]bool{}, byWriter: map[int]int{}}
}

func (c *copies) add(value []byte) {
	var e event
	if json.Unmarshal(value, &e) != nil || e.Writer < 0 {
		return
	}
	if c.seen[e] {
		c.byWriter[e.Writer]++
		c.all++
	}
	c.seen[e] = true
}

// without takes a writer's copies off its totals.
func (c *copies) without(writer int, totals []drill.Total) []drill.Total {
	for i := range totals {
		totals[i].All -= c.byWriter[writer]
	}
	return totals
}

// findCopies reads the events that it has not read yet.
func (s *stream) findCopies(ctx context.Context) error {
	for region, cluster := range s.logs {
		for {
			records, next, err := cluster.Admin.Fetch(ctx, log.Partition{Topic: s.name}, s.copies.read[region], fetchBytes)
			if err != nil {
				return fmt.Errorf("read the drill's topic from Kafka in region %s: %w", region, err)
			}
			if next <= s.copies.read[region] {
				break
			}
			for i := range records {
				s.copies.add(records[i].Value)
			}
			s.copies.read[region] = next
		}
	}
	return nil
}
