package setup

import (
	"bytes"
	"fmt"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/secure"
)

// mirrors is how many machines of a region run its mirror. All but one stand by.
const mirrors = 2

// hiddenPattern matches the paths that a node can't see, unless a drop-in lifts a restriction of its unit.
var hiddenPattern = regexp.MustCompile(`^/(home|root|run/user|tmp|var/tmp)(/|$)`)

// addMachines writes a folder for each host, and the script that installs them.
func (b *builder) addMachines() error {
	type row struct{ Region, Kind, ID, Host, Address, Data string }
	var rows []row
	replicas := map[string]int{}
	for _, r := range b.onMachines() {
		if r.replication() > 1 {
			replicas[r.Name] = r.replication()
		}
		for _, n := range r.nodes {
			if err := b.addMachine(r, n); err != nil {
				return err
			}
			rows = append(rows, row{r.Name, r.kind(), n.ID, n.Host, address(n.Host, ""), n.config.Data})
		}
	}
	if len(rows) > 0 {
		gone := lists.Filter(b.roster.Regions, func(e *regionEntry) bool { return e.Removed })
		b.put("install.sh", fill("install.sh", map[string]any{
			"Nodes": rows, "Replicas": replicas, "Removed": gone, "Endpoints": b.endpoints(), "Owner": b.withData()[0].Name,
		}))
		b.put("machine.sh", fill("machine.sh", nil))
		b.Next = append(b.Next, b.command("install.sh"))
	}
	return b.mistakes()
}

// kind says how a region enters the deployment.
func (r *region) kind() string {
	switch {
	case r.Witness:
		return "witness"
	case r.entry.Added:
		return "added"
	}
	return "founder"
}

func machineFolder(n *node) string { return "nodes/" + n.ID }

func (b *builder) addMachine(r *region, n *node) error {
	dir := machineFolder(n)
	found := secrets{}
	environment := []byte(header)
	for name, value := range members(b.environment(r, found)) {
		environment = fmt.Appendf(environment, "%s='%s'\n", name.Value, value.Value)
	}
	b.put(dir+"/environment", environment)

	hosts := append([]string{n.Host}, n.config.HTTP.Hosts...)
	if _, err := b.certify(dir+"/tls", secure.Name{Region: r.Name, Role: secure.Node, Name: n.ID}, hosts...); err != nil {
		return err
	}
	memory := defaultMemory(n.file)
	b.put(dir+"/node.yaml", append(render(b.withSecrets(n.file, home, found)), memory...))
	places := append(lists.SortedKeys(n.config.Targets.Folders()), n.config.Data)
	for _, place := range lists.Filter(places, hiddenPattern.MatchString) {
		b.note("the unit of systemd hides %s from the node (ProtectHome, PrivateTmp): choose a directory such as one in /srv or /mnt", place)
	}
	unit := extend(fill("watershed.service", nil), places)
	b.addService(n.ID, dir+"/watershed", unit, environment, slices.Concat(fixed(n.file), []byte(memory), fixedTargets(n)), []byte(strconv.Itoa(r.entry.Retargeted)))

	if mirror := b.mirrorFile(r, n, r.entry.GRPC); mirror != nil && slices.Index(r.nodes, n) < mirrors {
		if _, err := b.certify(path.Join(dir, mirrorTLS), mirrorName(r), n.Host); err != nil {
			return err
		}
		b.put(dir+"/mirror.yaml", render(b.withSecrets(mirror, home, found)))
		b.addService("the mirror on "+n.ID, dir+"/watershed-mirror", extend(mirrorUnit(), archives(mirror)), environment, fixed(mirror))
	}
	b.hideAll(path.Join(dir, secretsFolder), found)
	return nil
}

// defaultMemory returns the line that limits a node's memory, unless the operator has sized that or its parts. Only the machine knows
// what it has, so machine.sh replaces the line.
func defaultMemory(file *yaml.Node) string {
	store := only(member(file, "store"), "cache", "table")
	if member(file, "memory") != nil || member(member(file, "worker"), "memory") != nil || len(store.Content) > 0 {
		return ""
	}
	return "memory: 2GiB # install.sh makes it half of the machine's\n"
}

// addService writes a unit, and a hash of all that its process reads only when it starts. A machine restarts it when that changes.
func (b *builder) addService(title, name string, unit []byte, read ...[]byte) {
	b.put(name+".service", unit)
	sum := []byte(hash(append(read, unit)...) + "\n")
	if old := b.read(name + ".sum"); old != nil && !bytes.Equal(old, sum) {
		b.Restarts = append(b.Restarts, title)
	}
	b.hide(name+".sum", sum)
}

// fixed returns the settings of a file that a running process does not follow, whatever their order.
func fixed(file *yaml.Node) []byte {
	return render(rewrite(without(file, "targets", "processors"), func(n *yaml.Node) {
		if isMapping(n) {
			byName := func(a, b []*yaml.Node) int { return strings.Compare(a[0].Value, b[0].Value) }
			n.Content = slices.Concat(slices.SortedFunc(slices.Chunk(n.Content, 2), byName)...)
		}
	}))
}

// fixedTargets names the targets that a running node does not load even when they are new, whatever their order.
func fixedTargets(n *node) []byte {
	var names []string
	for kind, targets := range n.config.Targets {
		for _, t := range targets {
			if t.LocatedDSN() != "" {
				names = append(names, kind+":"+t.Name)
			}
		}
	}
	slices.Sort(names)
	return []byte(strings.Join(names, "\n"))
}

// mirrorUnit returns a unit with the restrictions of a node's.
func mirrorUnit() []byte {
	unit := fill("watershed.service", nil)
	return fill("watershed-mirror.service", string(unit[bytes.Index(unit, []byte("CapabilityBoundingSet=")):]))
}

// archives returns the places that a mirror writes to.
func archives(mirror *yaml.Node) (places []string) {
	if list := member(mirror, "archives"); list != nil {
		for _, archive := range list.Content {
			if url := member(archive, "url"); url != nil {
				places = append(places, url.Value)
			}
		}
	}
	return places
}

// extend gives a unit its environment, and those of some places to write to that are folders.
func extend(unit []byte, places []string) []byte {
	unit = fmt.Appendf(nil, "%s%s\n\n[Service]\nEnvironmentFile=%s/environment\nEnvironmentFile=-/etc/default/watershed\n", header, bytes.TrimSpace(unit), home)
	var mounts []byte
	for _, folder := range lists.Filter(except(places, dataHome), filepath.IsAbs) {
		folder = strings.ReplaceAll(folder, "%", "%%")
		unit = fmt.Appendf(unit, "ReadWritePaths=%q\n", folder)
		mounts = fmt.Appendf(mounts, "RequiresMountsFor=%q\n", folder)
	}
	if mounts != nil { // nothing else waits for a mount with nofail, and the process would write to the directory below it
		unit = fmt.Appendf(unit, "\n[Unit]\n%s", mounts)
	}
	return unit
}
