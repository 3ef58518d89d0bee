package peer

import (
	"net"
	"slices"
	"sync"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
)

const (
	// MaxLearned bounds the addresses that are learned of one region.
	MaxLearned = 64
	// maxAddress bounds one address in bytes: a name as DNS allows it, and a port.
	maxAddress = 264
)

// Directory holds the addresses of other regions' nodes: the configured ones, which always stay, and those that the regions
// announce. An announced address is used only after it has answered as a node of its region, so addresses that don't work
// from here cost nothing. It is safe for concurrent use.
type Directory struct {
	mu      sync.Mutex
	regions map[crdt.RegionID]*regionAddresses
}

// regionAddresses are the addresses of one region.
type regionAddresses struct {
	seeds    []string // as configured
	revision uint64   // of the list in told
	told     []string // at most MaxLearned
	proven   map[string]bool
	first    string // has answered last
}

// NewDirectory returns a Directory with the configured addresses of all regions but Self.
func NewDirectory(id Identity) *Directory {
	d := &Directory{regions: map[crdt.RegionID]*regionAddresses{}}
	for _, m := range id.Members {
		if m.Region != id.Self {
			d.regions[m.Region] = &regionAddresses{seeds: slices.Clone(m.Addresses), proven: map[string]bool{}}
		}
	}
	return d
}

// Regions returns the regions that it knows of, in order.
func (d *Directory) Regions() []crdt.RegionID { return lists.SortedKeys(d.regions) }

// Addresses returns where to dial a region, in the order to be tried: the one that answered last, those that have
// answered, the configured ones.
func (d *Directory) Addresses(region crdt.RegionID) []string {
	e := d.regions[region]
	if e == nil {
		return nil
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	var out []string
	for _, a := range slices.Concat([]string{e.first}, lists.Filter(e.told, func(a string) bool { return e.proven[a] }), e.seeds) {
		if a != "" && !slices.Contains(out, a) {
			out = append(out, a)
		}
	}
	return out
}

// Learned returns the addresses that a region announced and that have answered.
func (d *Directory) Learned(region crdt.RegionID) []string { return d.toldAnd(region, true) }

// Unproven returns the addresses that a region announced and that have not answered yet.
func (d *Directory) Unproven(region crdt.RegionID) []string { return d.toldAnd(region, false) }

func (d *Directory) toldAnd(region crdt.RegionID, proven bool) (out []string) {
	e := d.regions[region]
	if e == nil {
		return nil
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	return lists.Filter(e.told, func(a string) bool { return e.proven[a] == proven })
}

// Tell records up to MaxLearned addresses that a region's node announced, and returns those that should no longer be
// dialed. An empty or outdated list changes nothing.
func (d *Directory) Tell(region crdt.RegionID, revision uint64, list []string) (gone []string) {
	e := d.regions[region]
	if e == nil {
		return nil
	}
	var told []string
	for _, a := range list {
		if len(told) < MaxLearned && isAddress(a) && !slices.Contains(told, a) {
			told = append(told, a)
		}
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if revision < e.revision || len(told) == 0 {
		return nil
	}
	for _, a := range e.told {
		if slices.Contains(told, a) {
			continue
		}
		if e.proven[a] && !slices.Contains(e.seeds, a) { // another one was never dialed for its region
			gone = append(gone, a)
		}
		delete(e.proven, a)
	}
	e.revision, e.told = revision, told
	if slices.Contains(gone, e.first) {
		e.first = ""
	}
	return gone
}

// Proven records that an announced address has answered before.
func (d *Directory) Proven(region crdt.RegionID, address string) {
	e := d.regions[region]
	if e == nil {
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if slices.Contains(e.told, address) {
		e.proven[address] = true
	}
}

// Answered notes that a node of the region has answered at an address.
func (d *Directory) Answered(region crdt.RegionID, address string) {
	e := d.regions[region]
	if e == nil {
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	told := slices.Contains(e.told, address)
	if told {
		e.proven[address] = true
	}
	if told || slices.Contains(e.seeds, address) {
		e.first = address
	}
}

func isAddress(a string) bool {
	host, port, err := net.SplitHostPort(a)
	return err == nil && host != "" && port != "" && len(a) <= maxAddress
}
