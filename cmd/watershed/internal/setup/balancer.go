package setup

import (
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
)

// addBalancers writes a configuration of HAProxy for the clients in each region. It leaves out regions in Kubernetes, whose nodes can't
// be checked from outside their cluster.
func (b *builder) addBalancers() error {
	type server struct{ ID, Address string }
	type backend struct {
		Name, Check string
		Servers     []server
	}
	regions := lists.Filter(b.onMachines(), func(r *region) bool { return !r.Witness })
	for i, home := range regions {
		var backends []backend
		for _, check := range []string{"freshz", "readyz"} {
			for _, r := range slices.Concat(regions[i:], regions[:i]) {
				servers := lists.Map(r.nodes, func(n *node) server { return server{n.ID, address(n.Host, "+0")} })
				backends = append(backends, backend{r.Name + "-" + check, check, servers})
			}
		}
		text := fill("haproxy.cfg", map[string]any{"Region": home.Name, "Backends": backends, "GRPC": grpcPort, "HTTP": httpPort, "SQL": sqlPort})
		b.put("haproxy/"+home.Name+".cfg", append([]byte(header), text...))
	}
	return nil
}
