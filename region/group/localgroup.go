package group

import "github.com/hashicorp/raft"

// localGroup is what a transport needs of the Raft group that it serves. Any goroutine may call it.
type localGroup interface {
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

// attach gives the transport its group. That comes late, since Raft can only be made with a transport.
func (t *transport) attach(g localGroup) { t.attached.Store(&g) }

func (t *transport) group() localGroup {
	if g := t.attached.Load(); g != nil {
		return *g
	}
	return detached{}
}

func (t *transport) leading() (term, commit uint64) { return t.group().Leading() }

// leads reports whether this node leads at a term.
func (t *transport) leads(term uint64) bool {
	now, _ := t.leading()
	return now == term
}

// isMember reports whether a node is in the group, committed or not.
func (t *transport) isMember(id raft.ServerID) bool { return t.group().IsMember(id) }
