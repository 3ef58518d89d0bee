package peer

import (
	"errors"
	"testing"

	"github.com/watershed-db/watershed/region/raft/group"
	"github.com/watershed-db/watershed/region/raft/router"
)

// TestALeaderIsFoundByWhateverWayThereIs: at its own address, or through a node that can be had.
func TestALeaderIsFoundByWhateverWayThereIs(t *testing.T) {
	leads := func(address string) error {
		return router.Status(&group.NotLeaderError{Leader: group.Member{ID: "x"}}, func(string) string { return address })
	}
	gone := errors.New("connection refused")
	for name, c := range map[string]struct {
		addresses []string
		answers   []error  // of the tries, one after the other
		tries     []string // where each is made; + behind it: to be forwarded
	}{
		"a leader among several": {[]string{"a", "b", "c"}, []error{leads("c"), gone}, []string{"a", "c", "a"}},
		"one address":            {[]string{"all"}, []error{leads("10.0.0.2"), gone, leads("10.0.0.3")}, []string{"all", "all+", "all", "all+"}},
		"leadership moves":       {[]string{"all"}, []error{leads("10.0.0.2"), leads("10.0.0.3"), leads("10.0.0.3")}, []string{"all", "all+", "all", "all+"}},
		"no way to the leader":   {[]string{"a", "b"}, []error{gone, leads("a"), gone}, []string{"a", "b", "b+", "a"}},
		"a stale name":           {[]string{"a", "b"}, []error{leads("a"), leads("a")}, []string{"a", "a+", "b"}},
		"nobody leads":           {[]string{"a", "b"}, []error{leads(""), leads("")}, []string{"a", "b", "a"}},
	} {
		var r route
		for i, want := range c.tries {
			r.next %= len(c.addresses)
			got := c.addresses[r.next]
			if r.forwarded {
				got += "+"
			}
			if got != want {
				t.Errorf("%s: try %d is made at %s, want %s", name, i, got, want)
			}
			if i < len(c.answers) {
				r.learn(c.addresses, false, c.answers[i])
			}
		}
	}
}

// Otherwise a region that is down would seem alive while another one has its address.
func TestARefusalByAnotherNodeIsNoSignOfThePeer(t *testing.T) {
	wanted := router.Target{Region: "us"}
	_, refusal := wanted.Receive(router.Target{Region: "witness"}, "/any", nil)
	if refusal == nil || isFromPeer(refusal) {
		t.Errorf("%v counts for the peer", refusal)
	}
}
