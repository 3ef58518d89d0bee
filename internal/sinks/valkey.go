package sinks

import (
	"regexp"
	"slices"
	"strings"
)

var valkey = &Kind{
	Name:  "valkey",
	parse: parseValkey,
	Settings: []Setting{
		{Name: "url", Form: Secret},
		{Name: "ca", Form: Secret, Optional: true}, // these three hold PEM
		{Name: "certificate", Form: Secret, Optional: true},
		{Name: "key", Form: Secret, Optional: true},
		{Name: "sentinel_user", Form: Secret, Optional: true},
		{Name: "sentinel_password", Form: Secret, Optional: true},
		region,
	},
	Volatile:  true,
	Readable:  true,
	FailsOver: true,

	TakesEachChange: true,
}

// ValkeySink is a set of keys in a server of Valkey or Redis.
type ValkeySink struct {
	Server  string // the name of a target in the nodes' configuration
	Prefix  string // of the keys' names
	Windows bool   // each window has its own key; else a key holds the row of its newest window
	TTL     int64  // how long a row stays after its window's end, in ms; 0: for ever
	Shared  bool   `json:",omitempty"` // other jobs may write the same keys
	// Addressed says that names leave out the member row where they can, and escape only quotes and backslashes.
	Addressed bool
}

// HasRowInNames reports whether a sink is a ValkeySink that is not Addressed.
func HasRowInNames(s Sink) bool {
	valkey, is := s.(ValkeySink)
	return is && !valkey.Addressed
}

// Kind implements Sink.
func (ValkeySink) Kind() string { return "valkey" }

// Target implements Sink.
func (s ValkeySink) Target() string {
	if s.Windows {
		return s.Server + "/" + s.Prefix + "/windows"
	}
	return s.Server + "/" + s.Prefix
}

func (ValkeySink) traits() Traits { return Traits{} }

func (s ValkeySink) nameWarnings(j *Job) []string {
	if !j.Opaque {
		return nil
	}
	return []string{"the valkey keys " + s.Prefix + ":* have the opaque member row in their names, so no service can look them up, " +
		"and no row replaces another: aggregate by a key, or select all members of the key of the stage before"}
}

func (s ValkeySink) overlap(sink Sink, place func(Sink) string) Overlap {
	other, ok := sink.(ValkeySink)
	if !ok || s.Server != other.Server && (place(s) == "" || place(s) != place(other)) {
		return Overlap{}
	}
	switch {
	case s.Prefix == other.Prefix && s.Windows == other.Windows:
		return Overlap{Replaces: true, Shared: s.Shared || other.Shared,
			Text: "the keys " + s.Prefix + ":*: each replaces the other's rows; give it a prefix of its own, or the option shared if that is meant"}
	case strings.HasPrefix(s.Prefix, other.Prefix+":"), strings.HasPrefix(other.Prefix, s.Prefix+":"):
		return Overlap{Text: "the keys " + max(s.Prefix, other.Prefix) + ":*: their names may meet; give it a prefix of its own"}
	}
	return Overlap{}
}

// OwnKeys begins the names of the keys that a Valkey sink has beside its rows.
const OwnKeys = "watershed:"

// maxTTL is ten years.
const maxTTL = 3650 * 24 * 3600_000

var prefixPattern = regexp.MustCompile(`^[A-Za-z0-9._-]+(:[A-Za-z0-9._-]+)*$`)

func parseValkey(f Field, j *Job) described {
	m := f.Fields("target", "prefix", "keep", "ttl", "shared")
	name, ok := targetName(m["target"])
	s := ValkeySink{Server: name, Prefix: j.Name, Windows: m["keep"].Choice("latest", "windows") == "windows", Shared: m["shared"].Flag()}
	s.Addressed = !j.RowInNames
	if prefix := m["prefix"]; prefix.Given() {
		const expected = "letters, digits, ., _ and -, with : between such parts"
		text, given := prefix.Text(expected)
		if given && !prefixPattern.MatchString(text) {
			prefix.Fail(expected, "%s is %q", prefix.Path(), f.Shorten(text))
		}
		s.Prefix, ok = text, ok && given
	}
	if strings.HasPrefix(s.Prefix+":", OwnKeys) {
		f.Fail("another prefix", "the keys of %s would begin with %s, as Watershed's own do", f.Path(), OwnKeys)
	}
	if ttl := m["ttl"]; ttl.Given() {
		s.TTL = ttl.Duration(1000, maxTTL)
	}
	for _, own := range RankMembers {
		if slices.Contains(j.Values, own) {
			f.Fail("other names for values than epoch and generation", "the rows of %s would have the member %q twice", f.Path(), own)
		}
	}
	if !ok {
		return nil
	}
	return s
}
