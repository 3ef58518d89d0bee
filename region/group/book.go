package group

import (
	"errors"
	"slices"
	"sync"

	"github.com/hashicorp/raft"
)

// book holds the current addresses of the region's nodes, which override groups' stored configurations, and the list of
// removed nodes.
type book struct {
	mu        sync.RWMutex
	addresses map[string]string
	removed   map[string]bool
}

var _ raft.ServerAddressProvider = (*book)(nil)

var errUnknownMember = errors.New("not among the nodes that are known")

func newBook(members []Member) *book {
	b := &book{addresses: map[string]string{}, removed: map[string]bool{}}
	b.learn(members, nil)
	return b
}

// learn records nodes' addresses, and returns the nodes that it did not yet know to be removed.
func (b *book) learn(members []Member, removed []string) []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, m := range members {
		b.addresses[m.ID] = m.Address
		delete(b.removed, m.ID) // it may have been taken back
	}
	news := slices.DeleteFunc(slices.Clone(removed), func(id string) bool { return b.removed[id] })
	for _, id := range news {
		b.removed[id] = true
	}
	return news
}

// mention adds a node that a group's log names, and that nobody has told of yet: configurations may be older than the group's members.
func (b *book) mention(id, address string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if _, known := b.addresses[id]; !known && id != "" && address != "" {
		b.addresses[id] = address
	}
}

func (b *book) isRemoved(id string) bool {
	b.mu.RLock()
	defer b.mu.RUnlock()
	return b.removed[id]
}

// others reports whether there is a node besides id that was not removed.
func (b *book) others(id string) bool { return len(b.present(id)) > 0 }

// present lists the nodes besides id that were not removed.
func (b *book) present(id string) []string {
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

// member returns a node by its id, at address unless a better one is known.
func (b *book) member(id, address string) Member {
	b.mu.RLock()
	defer b.mu.RUnlock()
	if known, ok := b.addresses[id]; ok {
		address = known
	}
	return Member{ID: id, Address: address}
}

// ServerAddr tells Raft's transport where a node is.
func (b *book) ServerAddr(id raft.ServerID) (raft.ServerAddress, error) {
	b.mu.RLock()
	defer b.mu.RUnlock()
	if address, ok := b.addresses[string(id)]; ok {
		return raft.ServerAddress(address), nil
	}
	return "", errUnknownMember
}

// Learn tells the host where the region's nodes are, and which were removed from it. From now on those are refused by name,
// and their connections are closed.
func (h *Host) Learn(members []Member, removed []string) {
	news := h.book.learn(members, removed)
	if len(news) > 0 {
		h.listener.hangUp(news)
	}
}
