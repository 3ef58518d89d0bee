package sqljob

import (
	"cmp"
	"regexp"
)

var (
	// beginsAsYAML matches a comment, a brace or a member's name. SQL begins with none of these.
	beginsAsYAML = regexp.MustCompile(`^\x{feff}?\s*(---[ \t\r]*\n\s*)?([#{]|["']?\w+["']?\s*:)`)
	creates      = regexp.MustCompile(`(?im)(^\x{feff}?|;|\*/)\s*create\s`)
)

// IsYAML reports whether a text that is YAML or SQL is the first.
func IsYAML(text []byte) bool { return beginsAsYAML.Match(text) }

// Untranslated reports whether a file that a client has sent is SQL, and returns a name that says so. The command line sends
// translations under the name of their SQL, and programs may send no name.
func Untranslated(name string, text []byte) (string, bool) {
	return cmp.Or(name, "job.sql"), len(text) > 0 && !IsYAML(text) && (IsSQL(name) || (name == "" && creates.Match(text)))
}
