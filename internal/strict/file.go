package strict

import (
	"bytes"
	"cmp"
	"fmt"
	"hash/crc32"
	"regexp"
	"strings"

	"go.yaml.in/yaml/v3"
)

// NameExpected describes the names of jobs, pipes, tables and drills.
const NameExpected = "a name of lower-case letters, digits and dashes, at most 63"

var nameForm = regexp.MustCompile(`^[a-z0-9-]{1,63}$`)

// IsName reports whether s is a name as NameExpected describes it.
func IsName(s string) bool { return nameForm.MatchString(s) }

// Dashed returns a name of SQL with dashes for its underscores, in lower case. SQL has no dashes in plain names, and a job's name has
// no underscores or capitals. A name with other characters stays as it is.
func Dashed(written string) string {
	if name := strings.ReplaceAll(strings.ToLower(written), "_", "-"); !notInName.MatchString(name) {
		return name
	}
	return written
}

var notInName = regexp.MustCompile(`[^a-z0-9-]+`)

// generationSuffix follows a job's name in that of a generation, which may then be longer than a name.
var generationSuffix = regexp.MustCompile(`-v[0-9]{1,10}$`)

// JobName returns the name of the job that a view of SQL is. If Dashed gives no valid name, it has the view's plain letters and a hash.
func JobName(view string) string {
	if name := Dashed(view); view == "" || IsName(generationSuffix.ReplaceAllString(name, "")) || IsName(name) {
		return name
	}
	const mostLetters = 40 // that leaves room for the suffix of a generation
	letters := notInName.ReplaceAllString(strings.ToLower(view), "-")
	letters = strings.Trim(letters[:min(len(letters), mostLetters)], "-")
	return fmt.Sprintf("%s-%08x", cmp.Or(letters, "view"), crc32.ChecksumIEEE([]byte(view)))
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
