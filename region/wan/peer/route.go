package peer

import (
	"slices"

	"github.com/watershed-db/watershed/region/raft/router"
)

// route is how a puller looks for the leader of its shard in another region.
type route struct {
	next      int    // which address is tried next
	forwarded bool   // the node there is to send the calls on to the leader, see WithForwarding
	silent    string // the last address that nobody answered at
}

// learn picks the next try's address from the result of the last one. It prefers the leader's own address. If that is
// unreachable, or leads to another node, it asks the node that named the leader to forward the calls. passed is false for that try, which needs no
// pause.
func (r *route) learn(addresses []string, worked bool, err error) (passed bool) {
	was, here := r.forwarded, addresses[r.next]
	r.forwarded = false
	leader := router.Detail(err).GetLeader()
	if leader == "" && !worked {
		r.silent = here
	}
	at := slices.Index(addresses, leader)
	switch {
	case leader == "" || was && (at < 0 || at == r.next):
		r.next++
	case at < 0 || at == r.next || leader == r.silent:
		r.forwarded = true
		return false
	default:
		r.next = at
	}
	return true
}
