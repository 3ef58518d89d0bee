package setup

import (
	"fmt"
	"regexp"
	"strconv"

	"go.yaml.in/yaml/v3"

	"github.com/watershed-db/watershed/region/base/config"
)

const (
	mebibyte config.Size = 1 << 20
	// podMemory is the memory of a node in a pod, if the file says nothing of either.
	podMemory = 1800 * mebibyte
	// memoryStep is the precision of the search for the least memory that a node needs.
	memoryStep = 8 * mebibyte
)

// A node's memory is a tenth less than its container's limit, of which the kernel needs some for the node's files and sockets.
func containerFor(node config.Size) config.Size { return node / mebibyte * 10 / 9 * mebibyte }
func nodeIn(container config.Size) config.Size  { return container / mebibyte * 9 / 10 * mebibyte }

// container is what the file says of the memory of a region's containers. 0 stands for nothing, as in Kubernetes.
type container struct{ request, limit config.Size }

func (r *region) resources(kind string) *yaml.Node {
	return member(member(member(r.tree, "helm"), "resources"), kind)
}

func (d *description) readContainer(r *region) (c container) {
	read := func(kind string) config.Size {
		given := member(r.resources(kind), "memory")
		if given == nil {
			return 0
		}
		size, ok := parseQuantity(given.Value)
		if !ok {
			d.reader.Fail(given, "a quantity of Kubernetes, such as 512Mi or 4Gi", "helm.resources.%s.memory of %s is %q", kind, r.Name, given.Value)
		}
		return size
	}
	c = container{read("requests"), read("limits")}
	if c.limit > 0 && c.request > c.limit {
		d.fail(r.resources("requests"), "memory", "at most the limit", "the containers of %s request %s, and their limit is %s", r.Name, c.request, c.limit)
	}
	return c
}

var (
	quantityPattern = regexp.MustCompile(`^(\+?[0-9.]+(?:[eE][+-]?[0-9]+)?)([KMGTP]i|[mkMGTP]?)$`)
	quantityUnits   = map[string]float64{"m": 1e-3, "": 1, "k": 1e3, "M": 1e6, "G": 1e9, "T": 1e12, "P": 1e15,
		"Ki": 1 << 10, "Mi": 1 << 20, "Gi": 1 << 30, "Ti": 1 << 40, "Pi": 1 << 50}
)

// parseQuantity reads a number of bytes as Kubernetes writes it, up to a pebibyte.
func parseQuantity(text string) (config.Size, bool) {
	parts := quantityPattern.FindStringSubmatch(text)
	if parts == nil {
		return 0, false
	}
	number, err := strconv.ParseFloat(parts[1], 64)
	if number *= quantityUnits[parts[2]]; err != nil || number > 1<<50 {
		return 0, false
	}
	return config.Size(number), true
}

// withPodMemory returns the file of a pod's node with the memory that fits its container, unless the operator has set that.
func (b *builder) withPodMemory(r *region, n *node, file *yaml.Node) *yaml.Node {
	if member(r.tree, "memory") != nil {
		return file
	}
	with := func(memory config.Size) *yaml.Node {
		return merge(file, mapping("memory", fmt.Sprint(int64(memory/mebibyte), "MiB")))
	}
	room := r.container.limit
	if room == 0 {
		room = max(r.container.request, containerFor(podMemory))
	}
	memory := nodeIn(room)
	if processors := member(file, "processors"); memory > podMemory && processors != nil && len(processors.Content) > 0 {
		if r.container.limit > containerFor(podMemory) {
			b.note("the nodes of %s take %s of their containers' %s, and leave the rest to processors: set memory to change that", r.Name, podMemory, room)
		}
		return with(podMemory)
	}
	// The node may need more than its usual share. checkContainer says so if that does not fit.
	for least := max(memory, config.MinMemory); least < podMemory; least += memoryStep {
		if _, err := config.FromTree(b.reader.File, placed(with(least), r.tree), config.Flags{Node: n.ID}); err == nil {
			return with(least)
		}
	}
	return with(max(memory, podMemory))
}

// checkContainer refuses a limit at which the kernel would kill a node. A witness holds no data, and takes far less than it may.
func (b *builder) checkContainer(r *region, memory config.Size) {
	limit, given := r.container.limit, member(r.tree, "memory") != nil
	switch {
	case limit == 0:
	case memory > limit && given:
		b.fail(r.tree, "memory", fmt.Sprintf("at most %s, or a limit of %s; or set only one, and init derives the other", nodeIn(limit), quantity(containerFor(memory))),
			"memory is %s, more than helm.resources.limits.memory of %s, which is %s", memory, r.Name, limit)
	case memory > limit && !r.Witness:
		b.fail(r.resources("limits"), "memory", quantity(containerFor(memory))+" or more",
			"helm.resources.limits.memory is %s, and a node of %s needs %s with its shards and settings", limit, r.Name, memory)
	case memory == 0:
		b.note("the nodes of %s have no memory limit, and the kernel kills them at their containers' %s: remove memory", r.Name, limit)
	case containerFor(memory) > limit:
		b.note("the nodes of %s may take %s of memory, and the kernel kills them at their containers' %s: raise that limit to %s",
			r.Name, memory, limit, quantity(containerFor(memory)))
	}
}

// resources returns those of the chart's values for a node's memory. What the file says is laid over them.
func (c container) resources(memory config.Size) *yaml.Node {
	request := containerFor(memory)
	limit := max(request, (c.request+mebibyte-1)/mebibyte*mebibyte)
	if memory == 0 {
		limit = 0
	}
	if c.limit > 0 {
		request = min(request, c.limit)
	}
	return mapping("requests", mapping("memory", quantity(request)), "limits", mapping("memory", quantity(limit)))
}

func quantity(size config.Size) string { return fmt.Sprint(int64(size/mebibyte), "Mi") }
