package setup

import (
	"fmt"
	"path/filepath"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/region/base/config"
)

// addDesk writes what stays with the operator.
func (b *builder) addDesk() error {
	dir, err := filepath.Abs(b.Dir)
	if err != nil {
		return err
	}
	b.put(".gitignore", []byte("# This folder has keys and passwords.\n*\n"))
	env := fmt.Sprintf("export WATERSHED_ACCESS=%s\nexport WATERSHED_ENDPOINT=%s\n", quote(dir+"/operator"), quote(b.endpoints()))
	forward := b.portForward()
	if forward != "" {
		env += "# That address needs: " + forward + "\n"
	}
	b.put("env", []byte(env))
	if forward != "" {
		b.suggest("env", forward+" &")
	}
	b.suggest("env", "source "+b.command("env"))
	if len(b.onMachines()) > 0 {
		b.addScrapes()
	}
	if len(b.onMachines()) == len(b.regions) && len(b.withData()) > 1 { // a drill calls each node at its own address
		return b.addDrill()
	}
	return nil
}

// portForward returns the command that leads to a region without a load balancer, or "" if there is no such region.
func (b *builder) portForward() string {
	r := b.regions[0]
	if r.Kubernetes == nil || r.Kubernetes.Address != "" {
		return ""
	}
	return fmt.Sprintf("kubectl port-forward --context %s --namespace watershed service/watershed %s", r.Name, grpcPort)
}

// endpoints returns a few nodes of each region that holds data.
func (b *builder) endpoints() string {
	var all []string
	for _, r := range b.withData() {
		all = append(all, r.entry.GRPC[:min(len(r.entry.GRPC), 3)]...)
	}
	if len(all) == 0 {
		return address("localhost", grpcPort) // see portForward
	}
	return strings.Join(all, ",")
}

func (b *builder) addScrapes() {
	job := func(name, file, port string) *yaml.Node {
		var groups []*yaml.Node
		for _, r := range b.onMachines() {
			running := lists.Filter(r.nodes, func(n *node) bool { return b.files[machineFolder(n)+"/"+file].text != nil })
			targets := lists.Map(running, func(n *node) string { return address(n.Host, port) })
			groups = append(groups, mapping("labels", mapping("region", r.Name), "targets", targets))
		}
		return mapping("job_name", name, "scheme", "https", "tls_config", mapping("ca_file", "ca.crt"),
			"authorization", mapping("credentials_file", "token"), "static_configs", groups)
	}
	b.put("prometheus/prometheus.yaml", render(mapping(
		"global", mapping("scrape_interval", "10s", "evaluation_interval", "10s"),
		"scrape_configs", []*yaml.Node{job("watershed", "node.yaml", httpPort), job("watershed-mirrors", "mirror.yaml", mirrorPort)},
		"rule_files", []string{"alerts.yaml"},
	)))
}

func (b *builder) addDrill() error {
	beside, err := filepath.Abs(filepath.Dir(b.reader.File))
	if err != nil {
		return err
	}
	var regions []*yaml.Node
	for _, r := range b.withData() {
		if r.config().Pulsar == nil {
			regions = append(regions, merge(mapping("region", r.Name), r.logFor("drill")))
		}
	}
	// A drill writes events only to Kafka, for a job of all regions.
	events := lists.All(b.withData(), func(r *region) bool { return r.config().Pulsar == nil && !r.config().Residency.Keeps(drillTopics) })
	tree := mapping("regions", regions, "commands", config.DrillCommands{
		Kill:    `ssh "$HOST" 'sudo systemctl kill -s KILL watershed && sudo systemctl stop watershed'`,
		Restart: `ssh "$HOST" sudo systemctl restart watershed`,
		Pause:   `ssh "$HOST" sudo systemctl kill -s STOP watershed`,
		Resume:  `ssh "$HOST" sudo systemctl kill -s CONT watershed`,
	})
	_, err = config.DrillFromTree(b.reader.File, tree)
	b.passes(err)
	b.put("drill.yaml", render(b.withSecrets(tree, beside, secrets{})))
	b.put("planned-flip.yaml", fill("planned-flip.yaml", events))
	b.suggest("drill.yaml", fmt.Sprintf("watershed drill run %s --config %s", b.command("planned-flip.yaml"), b.command("drill.yaml")))
	return b.mistakes()
}
