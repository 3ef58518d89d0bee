package strict

import (
	"bytes"
	"fmt"
	"regexp"
	"strings"

	"go.yaml.in/yaml/v3"
)

// NameExpected describes the names of jobs, pipes, tables and drills.
const NameExpected = "a name of lower-case letters, digits and dashes, at most 63"

var nameForm = regexp.MustCompile(`^[a-z0-9-]{1,63}$`)

// IsName reports whether s is a name as NameExpected describes it.
func IsName(s string) bool { return nameForm.MatchString(s) }

// JobName returns the name of the job that a view of SQL is. SQL has no dashes in plain names, and a job's name has no underscores
// or capitals. What can name no job stays as it is, for messages.
func JobName(view string) string {
	if name := strings.ReplaceAll(strings.ToLower(view), "_", "-"); strings.Trim(name, "abcdefghijklmnopqrstuvwxyz0123456789-") == "" {
		return name
	}
	return view
}

// Name reads a name as NameExpected describes it. It returns the text even if that is not a valid name.
func (r *Reader) Name(n *yaml.Node, what string) string {
	s, ok := r.Text(n, what, NameExpected)
	if ok && !IsName(s) {
		r.Fail(n, NameExpected, "%s is %q", what, Shorten(s))
	}
	return s
}

// Root is Document for a file of at most limit bytes, which may begin with a byte order mark.
func (r *Reader) Root(src []byte, limit int, thing, expected string) *yaml.Node {
	if len(src) > limit {
		r.FailAt(1, 1, fmt.Sprintf("at most %d bytes", limit), "the file has %d bytes", len(src))
		return nil
	}
	return r.Document(bytes.TrimPrefix(src, []byte("\ufeff")), thing, expected)
}
