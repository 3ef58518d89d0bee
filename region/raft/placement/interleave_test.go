package placement

import (
	"fmt"
	"slices"
	"testing"

	"github.com/watershed-db/watershed/internal/lists"
)

func leadersOf(shards [][]string) []string {
	return slices.Sorted(slices.Values(lists.Map(shards, func(voters []string) string { return voters[0] })))
}

func TestAnyFourConsecutiveShardsGetAtLeastThreeLeaders(t *testing.T) {
	for _, size := range []int{3, 4, 5, 6, 9, 10, 30} {
		var nodes []Node
		for i := range size {
			id := fmt.Sprint("n", i)
			nodes = append(nodes, Node{ID: id, Raft: id + ":1", GRPC: id + ":2", HTTP: id + ":3", Weight: 1})
		}
		before, err := Found(nodes, 32, 3)
		if err != nil {
			t.Fatal(err)
		}
		after := before.Interleave()
		if after == nil {
			after = before
		}
		for first := 1; first+4 <= len(after.Shards); first++ {
			if leaders := leadersOf(after.Shards[first : first+4]); len(slices.Compact(slices.Clone(leaders))) < 3 {
				t.Errorf("%d nodes: the shards from %d have the leaders %v", size, first, leaders)
			}
		}
		for shard, voters := range after.Shards {
			if !before.Placed(shard, voters) {
				t.Errorf("%d nodes: shard %d moves from %v to %v", size, shard, before.Shards[shard], voters)
			}
		}
		if !slices.Equal(leadersOf(after.Shards), leadersOf(before.Shards)) || after.Shards[0][0] != before.Shards[0][0] {
			t.Errorf("%d nodes: their shares change from %v to %v", size, before.Shards, after.Shards)
		}
		if after.Interleave() != nil {
			t.Errorf("%d nodes: another plan follows", size)
		}
	}
}
