package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestADevNodeIsReplaced: the regions of a running dev stay together when one continues from the node that it began with to another one.
func TestADevNodeIsReplaced(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "deployment")
	d := startDev(t, dir, "--regions", east+","+west, "--nodes", "1", "--shards", "2")
	d.mustTable(east, "apply", writeTable(t, "visits", "type: counter\n"))
	text, err := os.ReadFile(filepath.Join(dir, east, east+"-1", "node.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	n := newCluster(t, 2).addRegion(east, 0).addNode("n2")
	n.Config = filepath.Join(n.Dir(), "edited.yaml")
	config := strings.NewReplacer("node: "+east+"-1", "node: n2", east+"-1/data", "n2/data", "nodes:\n",
		"join: true\nnodes:\n    - {id: n2, raft: \""+n.Raft+"\", grpc: \""+n.GRPC+"\", http: \""+n.HTTP+"\"}\n").Replace(string(text))
	if err := os.WriteFile(n.Config, []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	n.run()
	at := append([]string{"--wait", "--timeout", settleWithin.String()}, d.endpoint(east)...)
	must(t, append([]string{"node", "add", "n2", "--raft", n.Raft, "--grpc", n.GRPC, "--http", n.HTTP}, at...)...)
	must(t, append([]string{"node", "drain", east + "-1"}, at...)...)
	for i, region := range []string{east, west} {
		d.mustTable(region, "incr", "visits", "home", "--timeout", settleWithin.String())
		for _, other := range []string{east, west} {
			await(t, settleWithin, other+" to hear of what "+region+" wrote", func() (bool, string) {
				got := d.mustTable(other, "get", "visits", "home")
				return strings.TrimSpace(got) == []string{"1", "2"}[i], got
			})
		}
	}
}
