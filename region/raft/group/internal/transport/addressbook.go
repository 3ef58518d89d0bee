package transport

import (
	"errors"
	"slices"
	"sync"

	"github.com/hashicorp/raft"
)

// AddressBook holds the current addresses of the region's nodes, which override groups' stored configurations, and the list of
// removed nodes.
type AddressBook struct {
	mu        sync.RWMutex
	addresses map[string]string
	removed   map[string]bool
}

var errUnknownMember = errors.New("can't send a Raft message: this node does not know the address of the target node yet; Raft retries")

// NewAddressBook returns an address book that knows no node.
func NewAddressBook() *AddressBook {
	return &AddressBook{addresses: map[string]string{}, removed: map[string]bool{}}
}

// Learn records nodes' addresses, by id, and returns the nodes that it did not yet know to be removed.
func (b *AddressBook) Learn(addresses map[string]string, removed []string) []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	for id, address := range addresses {
		b.addresses[id] = address
		delete(b.removed, id) // it may have been taken back
	}
	news := slices.DeleteFunc(slices.Clone(removed), func(id string) bool { return b.removed[id] })
	for _, id := range news {
		b.removed[id] = true
	}
	return news
}

// AddIfUnknown adds a node that a group's log names, and that nobody has told of yet: configurations may be older than the group's members.
func (b *AddressBook) AddIfUnknown(id, address string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if _, known := b.addresses[id]; !known && id != "" && address != "" {
		b.addresses[id] = address
	}
}

func (b *AddressBook) isRemoved(id string) bool {
	b.mu.RLock()
	defer b.mu.RUnlock()
	return b.removed[id]
}

// Others lists the nodes besides id that were not removed.
func (b *AddressBook) Others(id string) []string {
	b.mu.RLock()
	defer b.mu.RUnlock()
	var out []string
	for other := range b.addresses {
		if other != id && !b.removed[other] {
			out = append(out, other)
		}
	}
	return out
}

// Address returns where a node is, or fallback if that is not known.
func (b *AddressBook) Address(id, fallback string) string {
	b.mu.RLock()
	defer b.mu.RUnlock()
	if known, ok := b.addresses[id]; ok {
		return known
	}
	return fallback
}

// endpointOf returns where a node is.
func (b *AddressBook) endpointOf(id raft.ServerID) (endpoint, error) {
	b.mu.RLock()
	defer b.mu.RUnlock()
	if address, ok := b.addresses[string(id)]; ok {
		return endpoint{id, address}, nil
	}
	return endpoint{}, errUnknownMember
}
