package setup

import (
	"regexp"
	"strings"
	"testing"
)

func TestALoadBalancerPrefersFreshNodesAndFallsBackToReadyOnes(t *testing.T) {
	t.Parallel()
	regionOf := func(name string, witness bool) *region {
		n := new(node)
		n.ID, n.Host = name+"-1", name+".example.org"
		return &region{regionFields: regionFields{Name: name, Witness: witness}, nodes: []*node{n}}
	}
	b := &builder{description: &description{regions: []*region{regionOf("us", false), regionOf("tie", true), regionOf("eu", false)}}}
	b.folder = &folder{files: map[string]file{}}
	ok(t, b.addBalancers())

	text := string(b.files["haproxy/eu.cfg"].text)
	order := strings.Join(regexp.MustCompile(`\([a-z-]+\)`).FindAllString(text, -1), "")
	backend := "backend us-freshz\n  option httpchk GET /freshz\n  server us-1 us.example.org:+0\n"
	if len(b.files) != 2 || order != "(eu-freshz)(us-freshz)(eu-readyz)(us-readyz)" || !strings.Contains(text, backend) {
		t.Errorf("%d files, and for eu:\n%s", len(b.files), text)
	}
}
