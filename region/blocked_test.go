package region

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// Why rows of a job are not sent says `job show`, whichever node is asked, and the page of the node that would send them, which is ready
// anyway.
func TestEveryNodeSaysWhyAJobsRowsAreNotSent(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, 1)
	id := crdt.GenerationID(c.apply(0, toyJob).Job.Generation)
	var leader int
	const want = "rows wait in shard 0: the broker is on fire"
	until(t, "say on every node why rows wait", func(ctx context.Context) error {
		leader = slices.IndexFunc(c.nodes, func(n *running) bool { // on a busy machine another one comes to lead
			r := n.node.env.Router.Replica(0)
			return r.IsLeader() && r.State().Generation(id) != nil
		})
		if leader < 0 {
			return errors.New("nobody leads who knows the job")
		}
		c.nodes[leader].node.env.Router.Replica(0).SetBlocked(id, "the broker is on fire")
		for i := range c.nodes {
			out, err := watershedv1.NewJobServiceClient(c.conn(i)).Show(ctx, &watershedv1.ShowJobRequest{Name: "toy"})
			if err != nil || !slices.Contains(out.GetJob().GetWarnings(), want) {
				return fmt.Errorf("node %d says %q, %w", i, out.GetJob().GetWarnings(), err)
			}
		}
		return nil
	})
	answer, err := http.Get("http://" + c.config.Nodes[leader].HTTP + "/readyz")
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	body, err := io.ReadAll(answer.Body)
	if page := "ready\nrows of job toy wait in shard 0: the broker is on fire\n"; err != nil || answer.StatusCode != http.StatusOK || string(body) != page {
		t.Errorf("the page says %s %q, %v", answer.Status, body, err)
	}
	http.DefaultClient.CloseIdleConnections()
	if strings.Contains(c.page((leader+1)%3, "/readyz"), "fire") {
		t.Error("a node that does not send the rows says why they wait")
	}
}
