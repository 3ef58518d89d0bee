package access

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/watershed-db/watershed/region/api/access/internal/provider"
	"github.com/watershed-db/watershed/region/base/config"
)

// An entry user:NAME refuses every token and session that has NAME among its aliases, in any letter case. Some tokens have nothing but
// an id of the user: the claim sub, which may differ between applications, or the one in name_claim. Both count as subjects here. So a
// node that has seen NAME and a subject together refuses that subject too, and tells the other nodes. No other alias is followed, since
// a user could then edit one to have somebody else refused.

// maxUsers bounds the users that a node remembers having seen, and the subjects that it refuses.
const maxUsers = 4096

// usersIn returns the names of the users among some entries, in lower case.
func usersIn(entries map[string]bool) map[string]bool {
	users := map[string]bool{}
	for entry := range entries {
		if name, ok := strings.CutPrefix(entry, config.RefusedUser); ok {
			users[strings.ToLower(name)] = true
		}
	}
	return users
}

// refusesUser reports whether some node's file lists a name, which is in lower case.
func (g *Guard) refusesUser(h *heard, name string) bool {
	return g.inForce().users[name] || h.users[name]
}

// refusedAs returns the refused names that match a user.
func (g *Guard) refusedAs(h *heard, u provider.User) (names []string) {
	for _, name := range u.Aliases {
		if g.refusesUser(h, name) {
			names = append(names, name)
		}
	}
	for _, subject := range u.IDs() {
		if name := h.subjects[subject]; g.refusesUser(h, name) {
			names = append(names, name)
		}
	}
	return names
}

// refusalOf returns why a user is refused, or nil.
func (g *Guard) refusalOf(u provider.User) error {
	h := g.heard.Load()
	if names := g.refusedAs(h, u); len(names) > 0 {
		return fmt.Errorf("the user %s is listed as refused, by the entry %s%s in the tokens file. To let the user in again, an administrator must remove that entry from `refused` on every node", u.Name, config.RefusedUser, names[0])
	}
	if len(u.Aliases) == 0 && len(h.users)+len(g.inForce().users) > 0 {
		return errors.New("your session is from an older build, so this node can't tell whether the tokens file blocks your user: sign in again")
	}
	return nil
}

// addSubjects adds those whose names are still refused to an h that is not in force yet.
func (g *Guard) addSubjects(h *heard, subjects map[string]string) {
	for subject, name := range subjects {
		if _, known := h.subjects[subject]; !known && g.refusesUser(h, name) && len(h.subjects) < maxUsers {
			h.subjects[subject] = name
		}
	}
}

// sighting is a user's tokens, or a user's sessions.
type sighting struct {
	name    string
	aliases string // tokens of one user may have different claims
	session bool
}

// sightings has the users whose tokens or sessions were shown to this node. It is safe for concurrent use.
type sightings struct {
	users sync.Map // a provider.User by sighting. Every call reads it, so that takes no lock

	mu    sync.Mutex // held to change users
	count int
}

func (s *sightings) add(u provider.User, session bool) {
	key := sighting{u.Name, strings.Join(u.Aliases, "\n"), session}
	if s.lasts(key, u.Until) {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.lasts(key, u.Until) {
		return
	}
	u.Groups = nil // they may be large
	if _, known := s.users.Swap(key, u); !known {
		s.count++
	}
	for other := range s.users.Range { // any other one makes room: it is added again at its next call
		if s.count <= maxUsers {
			break
		}
		if other != key {
			s.forget(other)
		}
	}
}

// lasts reports whether a sighting is known, and does not expire before some time.
func (s *sightings) lasts(key sighting, until time.Time) bool {
	u, known := s.users.Load(key)
	return known && !until.After(u.(provider.User).Until)
}

// forget removes a sighting that is known. s.mu is held.
func (s *sightings) forget(key any) {
	s.users.Delete(key)
	s.count--
}

// current forgets those that have expired, and returns the others.
func (s *sightings) current(now time.Time) map[sighting]provider.User {
	s.mu.Lock()
	defer s.mu.Unlock()
	current := make(map[sighting]provider.User, s.count)
	for key, value := range s.users.Range {
		if u := value.(provider.User); now.Before(u.Until) {
			current[key.(sighting)] = u
		} else {
			s.forget(key)
		}
	}
	return current
}

// match is a refused name with the tokens or the sessions of a user. Without a user it stands for the name alone.
type match struct {
	refused, user string
	session       bool
}

func (m match) String() string {
	switch {
	case m.user == "":
		return fmt.Sprintf("The revocation of the user %s matches no token or session that this node has seen", m.refused)
	case m.session:
		return fmt.Sprintf("The revocation of the user %s has ended the sessions of %s", m.refused, m.user)
	}
	return fmt.Sprintf("The revocation of the user %s has ended the tokens of %s", m.refused, m.user)
}

// matchUsers adds the subjects of the refused users that this node has seen to h, and describes what it has not reported before.
func (g *Guard) matchUsers(h *heard) (news []string) {
	matches, matched := map[match]bool{}, map[string]bool{}
	for s, u := range g.seen.current(g.o.Now()) {
		for _, name := range g.refusedAs(h, u) {
			matches[match{name, u.Name, s.session}], matched[name] = true, true
			for _, subject := range u.IDs() {
				g.addSubjects(h, map[string]string{subject: name})
			}
		}
	}
	for _, users := range []map[string]bool{g.inForce().users, h.users} {
		for name := range users {
			matches[match{refused: name}] = true
		}
	}
	for m := range matches {
		if !g.told[m] && (m.user != "" || !matched[m.refused]) {
			news = append(news, m.String())
		}
	}
	g.told = matches
	slices.Sort(news)
	return news
}
