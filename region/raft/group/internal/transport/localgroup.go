package transport

import "github.com/hashicorp/raft"

// Group is what a transport needs of the Raft group that it serves. Any goroutine may call it.
type Group interface {
	// Leading returns the term at which this node leads, and its commit index. Both are 0 where it does not lead.
	Leading() (term, commit uint64)
	// IsMember reports whether a node is in the group, committed or not.
	IsMember(id raft.ServerID) bool
	// LastIndex returns the end of this node's log.
	LastIndex() uint64
	// Matched is told that a follower has the log up to an index, as long as its entries do not go through a pipeline.
	Matched(id raft.ServerID, index uint64)
}

// detached stands in for a group whose Raft does not exist yet.
type detached struct{}

func (detached) Leading() (term, commit uint64) { return 0, 0 }
func (detached) IsMember(raft.ServerID) bool    { return true }
func (detached) LastIndex() uint64              { return 0 }
func (detached) Matched(raft.ServerID, uint64)  {}

// Attach gives the transport its group. That comes late, since Raft can only be made with a transport.
func (t *Transport) Attach(g Group) { t.attached.Store(&g) }

func (t *Transport) group() Group {
	if g := t.attached.Load(); g != nil {
		return *g
	}
	return detached{}
}

func (t *Transport) leading() (term, commit uint64) { return t.group().Leading() }

// Leads reports whether this node leads at a term.
func (t *Transport) Leads(term uint64) bool {
	now, _ := t.leading()
	return now == term
}

// IsMember reports whether a node is in the group, committed or not.
func (t *Transport) IsMember(id raft.ServerID) bool { return t.group().IsMember(id) }
