package cluster

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
)

// WriteConfig writes the node's configuration, and returns the name of the file. Unless TLS or zones are used, every released build
// reads it.
func (n *Node) WriteConfig() (string, error) {
	if n.Config != "" {
		return n.Config, nil
	}
	r, c := n.Region, n.Region.cluster
	var b strings.Builder
	fmt.Fprintf(&b, "deployment: %s\nregion: %s\nnode: %s\ndata: %q\nshards: %d\n", c.Name, r.Name, n.ID, n.Data, c.Shards)
	b.WriteString("regions:\n")
	for _, x := range c.Regions {
		if x.Standing() == Spare {
			continue
		}
		fmt.Fprintf(&b, "  - {name: %s, member: %d%s%s%s}\n", x.Name, x.Member, when(x != r, ", grpc: "+list(x.Nodes.Endpoints())),
			when(x.Witness, ", witness: true"), when(x.Added, ", added: true"))
	}
	b.WriteString("nodes:\n")
	nodes := r.Nodes
	if !slices.Contains(nodes, n) {
		nodes = append(slices.Clip(nodes), n)
	}
	for _, x := range nodes {
		if x.Join && !n.Join {
			continue // a founder lists the founders, also when it starts with an empty disk
		}
		fmt.Fprintf(&b, "  - {id: %s, raft: %q, grpc: %q, http: %q%s}\n", x.ID, x.Raft, x.GRPC, x.HTTP, when(x.Zone != "", ", zone: "+x.Zone))
	}
	b.WriteString(when(n.Join, "join: true\n"))
	b.WriteString(when(n.host != nil, fmt.Sprintf("listen: {raft: %q, grpc: %q, http: %q}\n", n.listen[0], n.listen[1], n.listen[2])))
	b.WriteString(when(r.Pulsar != "", "pulsar: "+r.Pulsar+"\n"))
	b.WriteString(when(!r.Witness, when(r.Pulsar == "", "kafka: {brokers: "+list(r.Kafka)+"}\n")+c.More))
	security, err := c.authority.certify(n)
	if err != nil {
		return "", err
	}
	if security == "" && n.host != nil {
		security = "tls: {mode: off}\n"
	}
	name := filepath.Join(n.Dir(), "node.yaml")
	return name, os.WriteFile(name, []byte(b.String()+security+r.More+n.More), 0o600)
}

func when(condition bool, text string) string {
	if condition {
		return text
	}
	return ""
}

// list returns texts as a YAML list.
func list(texts []string) string {
	return "[" + strings.Join(lists.Map(texts, func(t string) string { return fmt.Sprintf("%q", t) }), ", ") + "]"
}
