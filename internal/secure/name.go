package secure

import (
	"cmp"
	"fmt"
	"net/url"
	"slices"
	"strings"
)

// Role is what a certificate's owner is to the deployment.
type Role string

// A Node belongs to a region. The others are people and programs of no region; each may do all that those before it may.
const (
	Node     Role = "node"
	Monitor  Role = "monitor"
	Reader   Role = "reader"
	Writer   Role = "writer"
	Editor   Role = "editor"
	Operator Role = "operator"
)

// Roles lists all roles, nodes first, then people's roles from least to most privileged.
func Roles() []Role { return []Role{Node, Monitor, Reader, Writer, Editor, Operator} }

// OfPeople reports whether people and programs can have the role.
func (r Role) OfPeople() bool { return slices.Index(Roles(), r) > 0 }

// Includes reports whether a role of people may do all that another one may.
func (r Role) Includes(other Role) bool {
	return other.OfPeople() && slices.Index(Roles(), r) >= slices.Index(Roles(), other)
}

// NoRegion stands for the region in the names of people and programs.
const NoRegion = "_"

// kind is the first part of a name's path: other systems under the same authority use different ones.
const kind = "watershed"

// maxURI bounds a name, as SPIFFE does.
const maxURI = 2048

// Name identifies a certificate's holder. It is written spiffe://TRUST/watershed/DEPLOYMENT/REGION/ROLE[/NAME].
type Name struct {
	Trust      string // the domain of the authority, such as example.org
	Deployment string
	Region     string // NoRegion but for nodes
	Role       Role
	Name       string // of the node or the person; "": any
}

// String returns the URI.
func (n Name) String() string {
	s := n.Prefix() + n.Region + "/" + string(n.Role)
	if n.Name != "" {
		s += "/" + n.Name
	}
	return s
}

// Prefix returns the URI prefix of all names in the deployment.
func (n Name) Prefix() string { return "spiffe://" + n.Trust + "/" + kind + "/" + n.Deployment + "/" }

// ParseName reads a URI. What it returns is valid.
func ParseName(uri string) (Name, error) {
	refuse := func(what string, args ...any) (Name, error) {
		return Name{}, fmt.Errorf("the certificate URI %.200q is not a Watershed name: %s; expected spiffe://TRUST/watershed/DEPLOYMENT/REGION/ROLE[/NAME]",
			uri, fmt.Sprintf(what, args...))
	}
	if len(uri) > maxURI {
		return refuse("it has %d bytes, at most %d are read", len(uri), maxURI)
	}
	rest, ok := strings.CutPrefix(uri, "spiffe://")
	if !ok {
		return refuse("it does not begin with spiffe://")
	}
	parts := strings.Split(rest, "/")
	if len(parts) < 5 || len(parts) > 6 || parts[1] != kind {
		return refuse("it has other parts")
	}
	n := Name{Trust: parts[0], Deployment: parts[2], Region: parts[3], Role: Role(parts[4])}
	if len(parts) == 6 {
		n.Name = parts[5]
		if n.Name == "" {
			return refuse("it ends with a slash")
		}
	}
	if err := n.Validate(); err != nil {
		return refuse("%v", err)
	}
	return n, nil
}

// Validate says what is wrong with a name.
func (n Name) Validate() error {
	if !isTrust(n.Trust) {
		return fmt.Errorf("trust domain %.64q: expected lower-case letters, digits, dots, dashes and underscores", n.Trust)
	}
	for _, x := range [...]struct{ what, part string }{{"deployment", n.Deployment}, {"region", n.Region}, {"name", n.Name}} {
		if !isPart(x.part) && (x.what != "name" || x.part != "") {
			return fmt.Errorf("%s %.64q: expected letters, digits, dots, dashes and underscores", x.what, x.part)
		}
	}
	switch {
	case !slices.Contains(Roles(), n.Role):
		return fmt.Errorf("role %.64q: expected one of %s", string(n.Role), strings.Trim(fmt.Sprint(Roles()), "[]"))
	case n.Role == Node && n.Region == NoRegion:
		return fmt.Errorf("a node's certificate must name a region, but its URI SAN has the placeholder %q instead: issue the certificate again for the node's region", NoRegion)
	case n.Role != Node && n.Region != NoRegion:
		return fmt.Errorf("the certificate names region %.64q and has the role %s, but only node certificates name a region. Issue it again without a region: its URI SAN then has the placeholder %q there", n.Region, n.Role, NoRegion)
	}
	return nil
}

func isTrust(s string) bool {
	return s != "" && len(s) <= 255 && strings.Trim(s, "abcdefghijklmnopqrstuvwxyz0123456789.-_") == ""
}

func isPart(s string) bool {
	return s != "" && s != "." && s != ".." && strings.Trim(s, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_") == ""
}

// Is returns an error that names the first part in which n differs from want. An empty part of want is not compared, nor is
// the name if the certificate has none: such a certificate stands for every node of its region.
func (n Name) Is(want Name) error {
	for _, x := range [...]struct{ what, is, want string }{
		{"trust domain", n.Trust, want.Trust}, {"deployment", n.Deployment, want.Deployment},
		{"role", string(n.Role), string(want.Role)}, {"region", n.Region, want.Region}, {"name", n.Name, want.Name},
	} {
		if x.want != "" && x.is != x.want && (x.what != "name" || x.is != "") {
			return fmt.Errorf("the certificate %s was issued for %s %s, not %s: check that the right certificate and address are configured", n, x.what, x.is, x.want)
		}
	}
	return nil
}

// Rule identifies the holder of a certificate that is named in another way.
type Rule struct {
	URI    string // the complete URI, as written in the certificate
	Role   Role
	Region string // of a node
	Name   string // "": any
}

// Names reads certificates of one deployment.
type Names struct {
	Trust      string // of the local certificate; "": any
	Deployment string
	Rules      []Rule
}

// Of returns the name that the URIs of a certificate give it. There must be exactly one URI: with two, the holder would
// depend on which one a program reads.
func (s Names) Of(uris []*url.URL) (Name, error) {
	if len(uris) != 1 {
		return Name{}, fmt.Errorf("the certificate has %d URI SANs; expected exactly one", len(uris))
	}
	uri := uris[0].String()
	for _, r := range s.Rules {
		if r.URI == uri {
			return Name{Trust: uris[0].Host, Deployment: s.Deployment, Region: cmp.Or(r.Region, NoRegion), Role: r.Role, Name: r.Name}, nil
		}
	}
	n, err := ParseName(uri)
	if err != nil {
		return Name{}, err
	}
	return n, n.Is(Name{Trust: s.Trust, Deployment: s.Deployment})
}
