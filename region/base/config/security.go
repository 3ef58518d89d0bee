package config

import (
	"encoding/hex"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/secure"
)

// Security is the TLS of a process's own ports, and of its connections to nodes.
type Security struct {
	Mode secure.Mode `yaml:"mode,omitempty"` // required, but with its own message
	CA   string      `yaml:"ca,omitempty"`
	Cert string      `yaml:"cert,omitempty"`
	Key  string      `yaml:"key,omitempty"`
}

// Access names who may call, besides those whose certificates say so themselves.
type Access struct {
	Tokens string            `yaml:"tokens,omitempty"` // a file, see Tokens
	Names  []CertificateRole `yaml:"names,omitempty"`
	OIDC   *OIDC             `yaml:"oidc,omitempty"`
}

// CertificateRole gives a role to a certificate that its issuer names by other rules.
type CertificateRole struct {
	Name   string      `yaml:"name"` // its URI
	Role   secure.Role `yaml:"role"`
	Region string      `yaml:"region,omitempty"` // of a node
}

// peopleRoles lists the roles that a token can have.
const peopleRoles = "monitor, reader, writer, editor or operator"

func (k *checker) security(s *Security, a *Access) {
	if s != nil {
		_, err := secure.ParseMode(string(s.Mode))
		k.refuse(err != nil, "tls.mode", "require for a new deployment; for one that runs accept, then prefer, then require, each in all "+
			"regions before the next (docs/operations/security.md); or off", "is %q", s.Mode)
		for _, f := range [...]struct{ path, file string }{{"tls.ca", s.CA}, {"tls.cert", s.Cert}, {"tls.key", s.Key}} {
			k.refuse(s.Mode.TakesTLS() && f.file == "", f.path, "a PEM file", "is missing")
		}
	}
	if a == nil {
		return
	}
	k.refuse(s == nil || s.Mode == secure.Off, "access", "tls with the mode accept, prefer or require as well", "protects nothing without TLS")
	k.oidc(a)
	seen := map[string]bool{}
	for i, n := range a.Names {
		at := fmt.Sprintf("access.names[%d]", i)
		k.refuse(!isURI(n.Name), at+".name", "the URI in a certificate, such as spiffe://example.org/ns/rides/sa/watershed", "is %q", n.Name)
		k.refuse(seen[n.Name], at+".name", "each name once", "repeats %q", n.Name)
		seen[n.Name] = true
		k.refuse(!slices.Contains(secure.Roles(), n.Role), at+".role", "node, "+peopleRoles, "is %q", n.Role)
		k.refuse(n.Role == secure.Node && crdt.RegionID(n.Region).Validate() != nil, at+".region", "the node's region", "is %q", n.Region)
		k.refuse(n.Role != secure.Node && n.Region != "", at+".region", "none: only nodes have a region", "is %q", n.Region)
	}
}

func isURI(s string) bool {
	u, err := url.Parse(s)
	return err == nil && u.Scheme != "" && u.Host != "" && u.String() == s
}

// Tokens is the file that access.tokens names. It holds no secret.
type Tokens struct {
	Tokens []Token `yaml:"tokens,omitempty"`
	Teams  []Team  `yaml:"teams,omitempty"`
	// Refused lists what is revoked: certificates by their URI or SHA-256, tokens by their SHA-256, and users as user:NAME.
	Refused []string `yaml:"refused,omitempty"`
}

// Token identifies a token's holder.
type Token struct {
	Name   string      `yaml:"name"`
	Role   secure.Role `yaml:"role,omitempty"` // for everything
	Teams  []string    `yaml:"teams,omitempty"`
	Until  Time        `yaml:"until"`
	SHA256 string      `yaml:"sha256"` // of the token's text
}

// CheckName returns what is wrong with the token's name.
func (t Token) CheckName() error {
	k := &checker{}
	if k.name("name", t.Name); len(k.list) > 0 {
		return fmt.Errorf("the token's name %s; expected %s", k.list[0].what, k.list[0].expected)
	}
	return nil
}

// Time is a moment, written as in RFC 3339, or as a day that begins in UTC.
type Time struct{ time.Time }

func (t *Time) parse(text string) (err error) {
	t.Time, err = time.Parse(time.DateOnly, text)
	if err != nil {
		t.Time, err = time.Parse(time.RFC3339, text)
	}
	return err
}

func (*Time) expects() string { return "a time such as 2030-01-31 or 2030-01-31T12:00:00Z" }

// ParseTokens reads a file of tokens as Parse reads a configuration. A file with nothing but comments has none.
func ParseTokens(filename string, src []byte) (Tokens, error) {
	var t Tokens
	says := func(line string) bool { line = strings.TrimSpace(line); return line != "" && line[0] != '#' }
	if !slices.ContainsFunc(strings.Split(string(src), "\n"), says) {
		return t, nil
	}
	if err := parse(filename, src, "a list of tokens", &t, func() []problem { return t.problems() }); err != nil {
		return Tokens{}, err
	}
	return t, nil
}

// problems never quotes a value, since it may be a token put in the wrong place.
func (t Tokens) problems() []problem {
	k := &checker{}
	seen := map[string]bool{}
	teams := k.teams(t.Teams)
	for i, x := range t.Tokens {
		at := fmt.Sprintf("tokens[%d]", i)
		k.name(at+".name", x.Name)
		k.refuse(x.Role == "" && len(x.Teams) == 0, at, "a role, teams, or both", `lacks "role"`)
		k.refuse(x.Role != "" && !x.Role.OfPeople(), at+".role", peopleRoles, "is %q", x.Role)
		for j, name := range x.Teams {
			k.refuse(!teams[name], fmt.Sprintf("%s.teams[%d]", at, j), "a name from the file's list of teams", "is not a known team")
		}
		k.refuse(!isSum(x.SHA256), at+".sha256", "64 hexadecimal digits, as `watershed token new` writes them", "is not a SHA-256 hash")
		k.refuse(seen[strings.ToLower(x.SHA256)], at+".sha256", "each token once", "is a duplicate")
		seen[strings.ToLower(x.SHA256)] = true
	}
	for i, r := range t.Refused {
		isUser := strings.HasPrefix(r, RefusedUser) && r != RefusedUser
		k.refuse(!isSum(strings.ReplaceAll(r, ":", "")) && !isURI(r) && !isUser, fmt.Sprintf("refused[%d]", i),
			"a certificate's URI or its SHA-256, a token's SHA-256, or user:NAME", "is neither")
	}
	return k.list
}

func isSum(s string) bool {
	b, err := hex.DecodeString(s)
	return err == nil && len(b) == 32
}
