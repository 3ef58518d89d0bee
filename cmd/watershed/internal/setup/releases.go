package setup

import (
	"encoding/base64"
	"fmt"
	"path"
	"strconv"

	"go.yaml.in/yaml/v3"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/secure"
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
	b.checkContainer(r, n.config.Memory)
	values = mapping(
		"replicas", r.Kubernetes.Nodes,
		"config", b.withSecrets(n.file, home, found),
		"env", b.environment(r, found),
		"resources", r.container.resources(n.config.Memory),
		"podAnnotations", mapping("watershed/retargeted", strconv.Itoa(r.entry.Retargeted)),
		"link", b.link(r, dir+"/values.yaml"),
	)
	if gone := lists.Filter(b.roster.Regions, func(e *regionEntry) bool { return e.Removed }); len(gone) > 0 {
		values = merge(values, mapping("controller", mapping("without", lists.Map(gone, func(e *regionEntry) string { return e.Name }))))
	}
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

// AWS's own controller reads the first of these annotations of a load balancer, and the one that is built into Kubernetes the second.
const (
	awsScheme   = "service.beta.kubernetes.io/aws-load-balancer-scheme"
	awsInternal = "service.beta.kubernetes.io/aws-load-balancer-internal"
)

// link returns the values of a region's load balancer. Only a new one is made private, since it would not keep its address. The chart can
// tell a new one only by asking the cluster, which GitOps tools don't do. So the values say it.
func (b *builder) link(r *region, values string) *yaml.Node {
	link := mapping("enabled", r.Kubernetes.Address != "")
	given := member(member(member(r.tree, "helm"), "link"), "annotations")
	if scheme := member(given, awsScheme); r.Kubernetes.Address == "" || member(given, awsInternal) != nil || (scheme != nil && scheme.Value != "internal") {
		return link
	}
	var old struct {
		Link struct {
			Enabled     bool
			Annotations map[string]any
		}
	}
	_ = yaml.Unmarshal(b.read(values), &old) // a file that is missing or damaged has no link
	if old.Link.Enabled && old.Link.Annotations[awsInternal] != "true" {
		b.note("the load balancer of %s keeps its address, and may face the internet on AWS: see docs/operations/kubernetes.md#the-load-balancer", r.Name)
		return link
	}
	return merge(link, mapping("annotations", mapping(awsInternal, "true")))
}

// encoded returns the files in base64, since they need not be text.
func (s secrets) encoded() secrets {
	out := secrets{}
	for name, text := range s {
		out[name] = base64.StdEncoding.EncodeToString([]byte(text))
	}
	return out
}
