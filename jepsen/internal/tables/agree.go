package tables

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/watershed-db/watershed/jepsen/internal/cluster"
	"github.com/watershed-db/watershed/jepsen/internal/stage"
	"github.com/watershed-db/watershed/jepsen/internal/verdict"
	"github.com/watershed-db/watershed/proto/client"
)

// Agree waits until read gives the same at every node that holds data, and returns that. It returns false if they never agree.
func Agree[V fmt.Stringer](ctx context.Context, s *stage.Stage, what string,
	read func(context.Context, *client.Client) (map[string]V, error),
) (agreed map[string]V, ok bool) {
	var nodes cluster.Nodes
	var clients []*client.Client
	for _, r := range s.Cluster.DataRegions() {
		for _, n := range r.Nodes {
			c, err := s.Client(cluster.Nodes{n})
			if err != nil {
				s.Verdicts.Undecided(verdict.Convergence, fmt.Sprintf("%s: %v", what, err))
				return nil, false
			}
			nodes, clients = append(nodes, n), append(clients, c)
		}
	}
	ok = s.Eventually(ctx, verdict.Convergence, what, func(ctx context.Context) error {
		for i, n := range nodes {
			values, err := read(ctx, clients[i])
			if err != nil {
				return fmt.Errorf("%s: %w", n.ID, err)
			}
			if i == 0 {
				agreed = values
			} else if found := differences(agreed, values); len(found) > 0 {
				return &stage.Mismatch{Summary: fmt.Sprintf("%s and %s differ in %d, such as %s", nodes[0].ID, n.ID, len(found), found[0]),
					Records: found}
			}
		}
		return nil
	})
	if ok {
		s.Verdicts.Held(verdict.Convergence, len(agreed)*(len(nodes)-1))
	}
	return agreed, ok
}

// differences returns a line for each key whose values differ, in the order of the keys.
func differences[V fmt.Stringer](a, b map[string]V) (lines []string) {
	text := func(of map[string]V, key string) string {
		if v, ok := of[key]; ok {
			return v.String()
		}
		return "nothing"
	}
	keys := slices.AppendSeq(slices.Collect(maps.Keys(a)), maps.Keys(b))
	slices.Sort(keys)
	for _, key := range slices.Compact(keys) {
		if x, y := text(a, key), text(b, key); x != y {
			lines = append(lines, fmt.Sprintf("%s: %s against %s", key, x, y))
		}
	}
	return lines
}
