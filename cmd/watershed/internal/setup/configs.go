package setup

import (
	"net"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/secure"
	"github.com/watershed-db/watershed/region/base/config"
)

const (
	raftPort   = "7400"
	grpcPort   = "7401"
	httpPort   = "7402"
	sqlPort    = "7403"
	mirrorPort = "7404"

	// home has the files of a machine or a pod.
	home     = "/etc/watershed"
	dataHome = "/var/lib/watershed"
	// podDomain follows a pod's name in its address.
	podDomain = ".watershed-nodes"
)

// folderPattern matches the paths that a unit of systemd takes as they are.
var folderPattern = regexp.MustCompile(`^(/[A-Za-z0-9._-]+)+/?$`)

func address(host, port string) string { return net.JoinHostPort(host, port) }

// configure makes each node's file, and checks it as the node will.
func (b *builder) configure() error {
	for _, r := range b.regions {
		for _, n := range r.nodes {
			var err error
			n.file = placed(b.nodeFile(r, n), r.tree)
			n.config, err = config.FromTree(b.reader.File, n.file, config.Flags{Node: n.ID})
			if b.passes(err) {
				b.checkFolders(r, n)
			}
		}
		r.recordTargets()
	}
	if err := b.mistakes(); err != nil {
		return err
	}
	b.checkCopies()
	return b.mistakes()
}

func (b *builder) checkFolders(r *region, n *node) {
	data := n.config.Data
	if !folderPattern.MatchString(data) {
		b.fail(n.file, "data", "an absolute path of letters, digits, dots, dashes and underscores", "data is %q", data)
	}
	if was := n.entry.Data; was != "" && was != data && !r.reborn {
		b.fail(n.file, "data", b.orAnew("that directory, or the node would start without its data"), "the data of %s is in %s", n.ID, was)
	}
	n.entry.Data = data
}

func (b *builder) nodeFile(r *region, n *node) *yaml.Node {
	regions := lists.Map(b.roster.Regions, func(e *regionEntry) config.Region {
		return config.Region{Name: e.Name, Member: e.Member, GRPC: e.GRPC, Witness: e.Witness, Added: e.Added}
	})
	owner, _ := lists.Find(regions, func(r config.Region) bool { return !r.Witness && !r.Added })
	listen := config.Listen{Raft: n.listen(raftPort), GRPC: n.listen(grpcPort), HTTP: n.listen(httpPort)}
	if !r.Witness {
		listen.SQL = n.listen(sqlPort)
	}
	file := merge(
		mapping("deployment", b.Deployment, "region", r.Name, "node", n.ID, "data", dataHome, "shards", b.Shards),
		only(b.root, "deployment", "shards"), // for their places
		mapping("regions", regions, "owner", owner.Name, "join", config.JoinAuto, "nodes", lists.Map(r.seeds(n), (*node).addresses)),
		mapping("advertise", advertise(n.Host), "listen", listen, "http", config.HTTP{API: !r.Witness}),
		security("tls"),
	)
	if len(b.onMachines()) < len(b.regions) { // the names of pods mean nothing outside their cluster
		file = merge(file, mapping("peers", config.Peers{Fixed: true}))
	}
	if r.Kubernetes != nil {
		pod := mapping("data", dataHome+"/node", "advertise", advertise("{node}"+podDomain), "memory", podMemory, "log", config.Log{Format: "json"})
		file = merge(without(file, "node"), pod)
	}
	file = merge(file, only(r.tree, settings...), only(n.tree, settings...))
	if r.Kubernetes != nil {
		file = b.withPodMemory(r, n, file)
	}
	if api := member(member(file, "http"), "api"); r.Witness && (api == nil || !strings.EqualFold(api.Value, "true")) {
		return withoutSignIn(file)
	}
	return file
}

// withoutSignIn keeps the console's secrets from a node that serves no console. With its session key, one could pose as any user.
func withoutSignIn(file *yaml.Node) *yaml.Node {
	if member(member(member(file, "access"), "oidc"), "console") == nil {
		return file
	}
	return merge(file, mapping("access", mapping("oidc", mapping("console", &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!null"}))))
}

// seeds returns the nodes in a node's file. One that is not among its own seeds adds itself to the running region.
func (r *region) seeds(n *node) []*node {
	switch {
	case !slices.ContainsFunc(r.entry.Nodes, func(e *nodeEntry) bool { return e.Founder && e.Removed }):
		return lists.Filter(r.nodes, func(other *node) bool { return other.entry.Founder })
	case len(r.nodes) == 1:
		return r.nodes
	}
	return lists.Filter(r.nodes, func(other *node) bool { return other != n })
}

func advertise(host string) config.Advertise {
	return config.Advertise{Raft: address(host, raftPort), GRPC: address(host, grpcPort), HTTP: address(host, httpPort)}
}

func (n *node) addresses() config.Node {
	a := advertise(n.Host)
	return config.Node{ID: n.ID, Raft: a.Raft, GRPC: a.GRPC, HTTP: a.HTTP, Zone: n.Zone}
}

// listen returns all interfaces for a host with a name, which many machines resolve to loopback.
func (n *node) listen(port string) string {
	if net.ParseIP(n.Host) == nil {
		return address("", port)
	}
	return address(n.Host, port)
}

// security returns the sections tls and access, for a certificate in a folder below home.
func security(folder string) *yaml.Node {
	in := home + "/" + folder + "/"
	return mapping(
		"tls", config.Security{Mode: secure.Require, CA: in + secure.CAFile, Cert: in + secure.CertFile, Key: in + secure.KeyFile},
		"access", config.Access{Tokens: home + "/access/" + tokensFile},
	)
}

// origins returns the regions whose topics a region's mirror copies.
func (b *builder) origins(r *region) []*region {
	if m := member(r.tree, "mirror"); r.Witness || (m != nil && !isMapping(m)) {
		return nil
	}
	return b.others(r)
}

// mirrored reports whether another region copies a region's topics.
func (b *builder) mirrored(r *region) bool {
	return slices.ContainsFunc(b.regions, func(other *region) bool { return slices.Contains(b.origins(other), r) })
}

// offsets returns that section of a region's mirror, or nil if it translates none. false turns it off.
func (b *builder) offsets(r *region) *yaml.Node {
	hasKafka := func(r *region) bool { return r.config().Pulsar == nil }
	switch own := member(member(r.tree, "mirror"), "offsets"); {
	case !hasKafka(r) || !slices.ContainsFunc(b.origins(r), hasKafka):
		return nil
	case own != nil && own.Value == "false":
		return nil
	case own == nil || own.Value == "true":
		return mapping("interval", "1s")
	default:
		return own
	}
}

// translatedGroups returns the patterns of the consumer groups whose offsets a region's mirror translates.
func (b *builder) translatedGroups(r *region) []string {
	offsets := b.offsets(r)
	if offsets == nil {
		return nil
	}
	patterns := []string{drillGroups}
	for _, list := range []string{"groups", "overwrite"} {
		if named := member(offsets, list); named != nil {
			patterns = append(patterns, lists.Map(named.Content, func(n *yaml.Node) string { return n.Value })...)
		}
	}
	slices.Sort(patterns)
	return slices.Compact(patterns)
}

// mirrorFile returns the file of a mirror beside a node, or nil if it would have nothing to do.
func (b *builder) mirrorFile(r *region, n *node, endpoints []string) *yaml.Node {
	own := member(r.tree, "mirror")
	var origins []*yaml.Node
	for _, o := range b.origins(r) {
		origin := merge(mapping("region", o.Name), o.logFor("mirror"))
		if renewed := member(member(own, "renewed"), o.Name); renewed != nil {
			origin = merge(origin, mapping("renewed", renewed))
		}
		origins = append(origins, origin)
	}
	file := merge(
		only(n.file, "deployment", "region", "kafka", "pulsar", "log"),
		mapping("origins", origins, "endpoints", endpoints, "http", n.listen(mirrorPort)),
		security(mirrorTLS),
	)
	if url := n.config.Archive.URL; url != "" {
		file = merge(file, mapping("archives", []config.MirrorArchive{{URL: url}}))
	}
	if offsets := b.offsets(r); offsets != nil {
		file = merge(file, mapping("offsets", offsets))
	}
	file = placed(merge(file, without(without(own, "renewed"), "offsets")), r.tree)
	if len(origins) == 0 && member(file, "archives") == nil {
		return nil
	}
	_, err := config.MirrorFromTree(b.reader.File, file)
	b.passes(err)
	return file
}

// logFor returns the region's section kafka or pulsar for one of its logins. The login's fields replace whole ones, so nothing is left of
// the nodes' own.
func (r *region) logFor(user string) *yaml.Node {
	kind := "kafka"
	if r.config().Pulsar != nil {
		kind = "pulsar"
	}
	own := member(member(r.tree, "logins"), user)
	section := without(member(r.nodes[0].file, kind), "rack", "racks")
	for name := range members(own) {
		section = without(section, name.Value)
	}
	return mapping(kind, merge(section, own))
}
