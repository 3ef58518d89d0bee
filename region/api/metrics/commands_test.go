package metrics

import (
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/region/shard"
)

func TestRowsThatExpireByAFeedOrAnInstallCountForTheirJob(t *testing.T) {
	c := NewCommands("a")
	id := crdt.GenerationID{1}
	feed := &shard.Feed{Generation: id}
	for _, command := range []shard.Command{feed, &shard.Feeds{List: []*shard.Feed{feed}}, &shard.Install{Install: crdt.Install{Generation: id}}} {
		c.Observe(1, command, shard.Result{Code: shard.Applied, Expired: 2}, 0)
	}
	if got := c.jobs[id].expired; got != 6 {
		t.Errorf("%d rows have expired, want 6", got)
	}
}
