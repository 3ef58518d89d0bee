package e2e

import (
	"bufio"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/watershed-db/watershed/jepsen/internal/network"
)

// This test cuts a leader off from its followers in one direction: they no longer hear it, or it no longer
// hears them. In both cases another one leads while the first one still runs and the cut lasts.
func TestALeaderCutOffOneWayIsReplaced(t *testing.T) {
	c := newCluster(t, 2)
	c.useProxies()
	kafka, cl := broker(t, "")
	createTopic(t, cl, "events", 4)
	r := c.addRegion(solo, 3, kafka.ListenAddrs()...)
	r.start()
	must(t, append([]string{"job", "apply", writeJob(t, eventJob)}, r.endpoint(solo)...)...)
	sent := 0
	traffic := func(who string) {
		t.Helper()
		produceEvents(t, cl, "a", 4)
		sent += 4
		awaitRows(t, counted("a", sent), "--endpoint", who)
	}
	traffic(r.nodes[0].GRPC)
	for _, way := range []string{"mute", "deaf"} {
		t.Run(way, func(t *testing.T) {
			leader := -1
			await(t, settleWithin, "a leader", func() (bool, string) {
				leader = r.leader(0, 0)
				return leader >= 0, "none"
			})
			from, to := []string{r.nodes[leader].ID}, r.Nodes.IDs()
			if way == "deaf" {
				from, to = to, from
			}
			campaigns := r.campaigns(leader)
			start := time.Now()
			cut := c.Network.Impair(from, to, network.Link{Drop: true})
			await(t, settleWithin, "another leader", func() (bool, string) {
				now := r.leader(0, leader)
				return now >= 0 && now != leader, fmt.Sprint(now)
			})
			t.Logf("another node led %v after the cut", time.Since(start))
			if r.campaigns(leader) == campaigns {
				t.Error("no probe has found it: it took Raft's own timeouts")
			}
			traffic(r.nodes[(leader+1)%3].GRPC)
			if r.nodes[leader].Process().Ended() {
				t.Error("the node that was cut off has ended")
			}
			cut.Mend()
			traffic(r.nodes[leader].GRPC)
		})
	}
}

// campaigns returns how often the nodes but one have asked for votes because of what their probes heard.
func (r *testRegion) campaigns(but int) (sum float64) {
	r.t.Helper()
	for i, n := range r.nodes {
		if i != but {
			sum += metric(r.t, n.HTTP, "watershed_probe_campaigns_total")
		}
	}
	return sum
}

// metric returns the value of a metric at a node. Its name has its labels behind it, as the page shows them.
func metric(t testing.TB, node, name string) float64 {
	t.Helper()
	client := http.Client{Timeout: 5 * time.Second}
	answer, err := client.Get("http://" + node + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	lines := bufio.NewScanner(answer.Body)
	for lines.Scan() {
		if text, ok := strings.CutPrefix(lines.Text(), name+" "); ok {
			v, err := strconv.ParseFloat(text, 64)
			if err != nil {
				t.Fatal(err)
			}
			return v
		}
	}
	t.Fatalf("%s shows no %s: %v", node, name, lines.Err())
	return 0
}
