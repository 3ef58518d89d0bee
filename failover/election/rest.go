package election

import "slices"

// Rests reports whether nothing is left to do but to renew leases. Then a caller may leave out steps:
//
//   - A Tick changes nothing. At an owner it sends the same Asks each time, apart from their Stamp. At any other member it does nothing
//     until Settings.ClaimAfter has passed since the last Ask that was granted.
//   - Of a series of messages that each repeat the one before (see Message.Repeats), only the last one matters. The answers to all of
//     them are the same, apart from their Stamp.
//
// The caller must take that last message, with the time of its arrival, before any other event and before it looks at the lease.
func (s *State) Rests() bool {
	if s.Unsure() || s.forced != nil {
		return false
	}
	if s.phase != Owning {
		return s.phase == Following
	}
	x, r, c := step{State: *s}, &s.Record, s.config()
	confirmed := s.confirmed == r.Last && r.Confirmed == r.Last && x.floor() <= r.Base
	membersSettled := s.flip.to == 0 && len(c.Gone) == 0 && len(s.peers) == len(c.Members)-1 &&
		!slices.ContainsFunc(c.Members, func(m Member) bool { return m.Joining || m.Behind })
	peersLevel := !slices.ContainsFunc(s.peers, func(p peer) bool {
		return p.lost || min(p.match, p.sent, p.told) < x.end(p.id)
	})
	return confirmed && membersSettled && peersLevel
}

// Repeats reports whether a message is an Ask or a Grant that differs from an earlier one in nothing but a Stamp that is no older.
func (m *Message) Repeats(earlier *Message) bool {
	return (m.Kind == Ask || m.Kind == Grant) && m.Kind == earlier.Kind && m.Stamp >= earlier.Stamp && m.Term == earlier.Term &&
		m.forShard(0) == earlier.forShard(0)
}
