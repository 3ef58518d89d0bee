package sinks

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
)

// Setting is a field of a target in a node's configuration.
type Setting struct {
	Name     string
	Form     Form
	Optional bool
}

// Form says which values a Setting takes. region/base/config checks them.
type Form uint8

// The forms.
const (
	Secret   Form = iota + 1 // the name of a secret: env:NAME or file:PATH
	URL                      // an HTTP URL without a password, or the name of a secret that holds any
	Location                 // an absolute path, or s3://BUCKET/PREFIX?endpoint=http://HOST:PORT&region=NAME
	Region                   // the name of a region, which need not be one of the deployment
)

// region is the setting of every kind of target that says where it is.
var region = Setting{Name: "region", Form: Region, Optional: true}

// Target is the values of a target's settings, by their names.
type Target map[string]string

// Region returns the region that the target names, or "".
func (t Target) Region() string { return t[region.Name] }

// TargetOf returns the target that a sink writes to as KIND:NAME, or "" if its kind has none. A sink that names the secret of a
// PostgreSQL has that in place of NAME.
func TargetOf(s Sink) string {
	if len(Named(s.Kind()).Settings) == 0 {
		return ""
	}
	if p, ok := s.(PostgresSink); ok && p.DSN != "" {
		return s.Kind() + ":" + p.DSN
	}
	name, _, _ := strings.Cut(s.Target(), "/")
	return s.Kind() + ":" + name
}

// Targets are a node's targets of one kind, by name.
type Targets map[string]Target

// Directory has the targets of one kind. It may gain targets, but one that it has never changes: open outlets rely on their place.
type Directory interface {
	Now() Targets
}

// Now makes Targets a Directory that stays as it is.
func (t Targets) Now() Targets { return t }

// Lookup returns the target that a sink of a kind names.
func (t Targets) Lookup(kind, name string) (Target, error) {
	target, ok := t[name]
	switch {
	case ok:
		return target, nil
	case len(t) == 0:
		return nil, fmt.Errorf("the sink writes to the target %q, but the node's configuration has no targets.%s section: add the section, and define the target's connection settings in it", name, kind)
	}
	return nil, fmt.Errorf("the sink's target %q is not defined under targets.%s in the node's configuration: add it there, or use one of %s", name, kind, strings.Join(lists.SortedKeys(t), ", "))
}

var targetPattern = regexp.MustCompile(`^[A-Za-z0-9._-]{1,63}$`)

// targetName reads the field by which a sink names one of the targets in the nodes' configuration.
func targetName(f Field) (string, bool) {
	const expected = "the name of one of the targets in the nodes' configuration"
	if !f.Require(expected) {
		return "", false
	}
	name, ok := f.Text(expected)
	if ok && !targetPattern.MatchString(name) {
		f.Fail(expected, "%s is not a name", f.Path()) // and is not repeated: it may be an address with a secret
		return "", false
	}
	return name, ok
}
