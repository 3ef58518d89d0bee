package summary

import (
	"strings"

	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// Logins is what the answering node knows of who is let in. It names nodes as REGION/NODE, and all of a region as REGION/.
type Logins struct {
	Unconfirmed []string // not known to have every revocation
	OtherFile   []string // not known to have its file of tokens
	Provider    error    // why the OIDC provider gives no keys
}

func (s *Summary) judgeLogins() {
	l := s.in.Logins
	for _, r := range s.regions {
		if where := placeIn(r, l.Unconfirmed); where != "" {
			s.find(serving, "revocation", warning, r.about(nil), "A revocation is not known to have reached %s: copy the token file there", where)
		}
		if where := placeIn(r, l.OtherFile); where != "" && !r.silent() {
			s.find(serving, "tokens", warning, r.about(nil), "The token file of node %s is not known to be in force at %s", s.in.Node, where)
		}
	}
	if l.Provider != nil {
		about := &watershedv1.Subject{Region: s.in.Region, Node: s.in.Node}
		s.find(serving, "provider", warning, about, "Nobody can sign in at node %s, since %v", s.in.Node, l.Provider)
	}
}

// placeIn describes those of some nodes that are in a region. It returns "" if none is.
func placeIn(r *region, names []string) string {
	var nodes []string
	for _, name := range names {
		if node, ok := strings.CutPrefix(name, r.name+"/"); ok {
			nodes = append(nodes, node)
		}
	}
	switch {
	case len(nodes) == 0:
		return ""
	case nodes[0] == "" || len(nodes) >= len(r.nodes):
		return "region " + r.name
	}
	return and(nodes) + " of " + r.name
}
