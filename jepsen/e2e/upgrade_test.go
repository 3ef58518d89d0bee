package e2e

import (
	"encoding/json"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/watershed-db/watershed/internal/format"
)

// nextBuild makes the build after this one: it knows one more format; see region/shard.
var nextBuild = sync.OnceValues(func() (string, error) {
	path := filepath.Join(built, "watershed-next")
	out, err := exec.Command("go", "build", "-tags", "watershed_next", "-o", path, "../../cmd/watershed").CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("build the next watershed: %w\n%s", err, out)
	}
	return path, nil
})

type upgrade struct {
	InForce int `json:"in_force"`
	Nodes   []struct {
		ID    string `json:"id"`
		Knows *int   `json:"knows"`
	} `json:"nodes"`
}

// upgradeSays waits until every node answers, and returns what is in force and what each knows.
func upgradeSays(r *testRegion) (inForce int, knows []int) {
	r.t.Helper()
	await(r.t, settleWithin, "every node to say what it knows", func() (bool, string) {
		var u upgrade
		out := must(r.t, append([]string{"upgrade", "--output", "json"}, r.endpoint(solo)...)...)
		if err := json.Unmarshal(out, &u); err != nil {
			r.t.Fatal(err)
		}
		inForce, knows = u.InForce, nil
		for _, n := range u.Nodes {
			if n.Knows == nil {
				return false, n.ID + " does not answer"
			}
			knows = append(knows, *n.Knows)
		}
		return len(knows) == len(r.nodes), string(out)
	})
	return inForce, knows
}

// docs/upgrade.md, as an operator follows it while events and writes continue. It takes a region to the next build node by node, one
// node back and forward again, and raises the format: until then both builds work side by side, and from then on the older one says why it can't.
func TestARollingUpgradeWorksUnderEventsAndWrites(t *testing.T) {
	t.Parallel()
	old := binary(t)
	const newest = format.Newest
	next, err := nextBuild()
	if err != nil {
		t.Fatal(err)
	}
	cluster, cl := broker(t, "")
	createTopic(t, cl, "events", 1)
	r := newThreeNodes(t, cluster.ListenAddrs()[0])
	r.start()
	sent, load := 0, newLoad(t, map[string]*kgo.Client{solo: cl}, r.nodes[0].GRPC, r.nodes[1].GRPC, r.nodes[2].GRPC)
	traffic := func(when string) {
		t.Helper()
		produceEvents(t, cl, "b", 3)
		sent += 3
		t.Logf("%s: %d events", when, sent)
		awaitRows(t, counted("b", sent), append(r.endpoint(solo), "--key", "who=b")...)
		load.goesOn()
	}
	change := func(i int, build, when string) {
		t.Helper()
		r.nodes[i].Install(build)
		restart(r.nodes[i])
		traffic(when)
	}
	page := readProcedure(t, "upgrade.md", "A rolling upgrade", map[string]string{"E": r.nodes[0].GRPC, "N": fmt.Sprint(newest + 1)})

	traffic("the old build")
	change(0, next, "one node of the next build")
	if inForce, knows := upgradeSays(r); inForce != newest || !slices.Equal(knows, []int{newest + 1, newest, newest}) {
		t.Fatalf("in force %d, known %v", inForce, knows)
	}
	page.must("watershed upgrade --endpoint")
	page.run("watershed upgrade --to").refused(t, 1, fmt.Sprintf("knows formats up to %d, not %d", newest, newest+1))
	change(1, next, "two nodes of the next build")
	change(2, next, "all of the next build")
	change(1, old, "one taken back")
	change(1, next, "all of the next build again")
	page.must("watershed upgrade --to")
	if inForce, knows := upgradeSays(r); inForce != newest+1 || !slices.Equal(knows, []int{newest + 1, newest + 1, newest + 1}) {
		t.Fatalf("in force %d, known %v", inForce, knows)
	}
	traffic("raised")

	r.nodes[2].stop()
	traffic("one node down")
	r.nodes[2].Install(old)
	r.nodes[2].run()
	err = wait(r.nodes[2].Process())
	if said := r.nodes[2].Output(); err == nil || !strings.Contains(said, fmt.Sprintf("has storage format %d, and this build knows formats up to %d", newest+1, newest)) {
		t.Fatalf("the old build on a raised folder: %v:\n%s", err, said)
	}
	r.nodes[2].Install(next)
	r.nodes[2].start()
	traffic("and back with the next build")
	load.whole(r.nodes[0].GRPC, r.nodes[1].GRPC, r.nodes[2].GRPC)
}
