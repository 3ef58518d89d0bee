package setup

import (
	"encoding/base64"
	"fmt"
	"path"
	"strconv"

	"go.yaml.in/yaml/v3"

	"github.com/watershed-db/watershed/internal/secure"
	"github.com/watershed-db/watershed/region/config"
)

// addReleases writes the values of the chart for each region in Kubernetes. Secrets have a file of their own, so the other may be shown.
func (b *builder) addReleases() error {
	for _, r := range b.regions {
		if r.Kubernetes == nil {
			continue
		}
		dir := "helm/" + r.Name
		values, hidden, err := b.release(r, dir)
		if err != nil {
			return err
		}
		b.put(dir+"/values.yaml", render(merge(values, member(r.tree, "helm"))))
		b.hide(dir+"/secrets.yaml", render(mapping("secrets", hidden)))
		b.Next = append(b.Next, fmt.Sprintf("helm upgrade --install watershed deploy/helm/watershed --kube-context %s --namespace watershed --create-namespace "+
			"-f %s -f %s --set-file secrets.tokens=%s", r.Name, b.command(dir+"/values.yaml"), b.command(dir+"/secrets.yaml"), b.command(tokensFile)))
		b.suggestReplication(r, dir+"/values.yaml")
	}
	return b.mistakes()
}

func (b *builder) release(r *region, dir string) (values, hidden *yaml.Node, err error) {
	n := r.nodes[0]
	hosts := except(append([]string{"watershed.watershed", "localhost", r.Kubernetes.Address}, n.config.HTTP.Hosts...), "")
	tls, err := b.certify(dir+"/tls", secure.Name{Region: r.Name, Role: secure.Node}, hosts...)
	if err != nil {
		return nil, nil, err
	}
	found := secrets{}
	limit := mapping("memory", containerMemory(n.config.Memory))
	values = mapping(
		"replicas", r.Kubernetes.Nodes,
		"config", b.withSecrets(n.file, home, found),
		"env", b.environment(r, found),
		"resources", mapping("requests", limit, "limits", limit),
		"podAnnotations", mapping("watershed/retargeted", strconv.Itoa(r.entry.Retargeted)),
		"link", mapping("enabled", r.Kubernetes.Address != ""),
	)
	hidden = mapping("tls", tls, "files", found.encoded())

	mirror := b.mirrorFile(r, n, []string{address("watershed", grpcPort)})
	if mirror == nil {
		return values, hidden, nil
	}
	tls, err = b.certify(path.Join(dir, mirrorTLS), mirrorName(r), "watershed.watershed")
	if err != nil {
		return nil, nil, err
	}
	found = secrets{}
	b.environment(r, found)
	values = merge(values, mapping("mirror", mapping("config", b.withSecrets(mirror, home, found))))
	return values, merge(hidden, mapping("mirrorTLS", tls, "mirrorFiles", found.encoded())), nil
}

// containerMemory returns a limit of which a node's is a tenth less.
func containerMemory(node config.Size) string { return fmt.Sprintf("%dMi", (node>>20)*10/9) }

// encoded returns the files in base64, since they need not be text.
func (s secrets) encoded() secrets {
	out := secrets{}
	for name, text := range s {
		out[name] = base64.StdEncoding.EncodeToString([]byte(text))
	}
	return out
}
