package sinks

import (
	"strings"
	"unicode/utf8"

	"github.com/watershed-db/watershed/internal/lists"
)

var mysql = &Kind{
	Name:          "mysql",
	parse:         parseMySQL,
	OnlyForm:      "upsert",
	Settings:      []Setting{{Name: "dsn", Form: Secret}, region},
	Transactional: true,
	Readable:      true,
	FailsOver:     true,
	TriedFirst:    true,

	TakesDocuments: true,
}

// The tables that a MySQL sink keeps beside the user's.
const (
	MySQLCursors  = "watershed_cursors"
	MySQLVersions = "watershed_versions"
)

// MySQLSink is a flat table in MySQL or MariaDB.
type MySQLSink struct {
	Server   string // the name of a target in the nodes' configuration
	Database string // "": the one in the target's DSN
	Table    string
	Flat     *Flat
	Shared   bool `json:",omitempty"` // other jobs may write the same keys
}

// Kind implements Sink.
func (MySQLSink) Kind() string { return "mysql" }

// Target implements Sink.
func (s MySQLSink) Target() string {
	return s.Server + "/" + strings.TrimPrefix(s.Database+"."+s.Table, ".")
}

func (s MySQLSink) traits() Traits { return Traits{Flat: s.Flat} }

func (MySQLSink) nameWarnings(*Job) []string { return nil }

func (s MySQLSink) overlap(sink Sink, place func(Sink) string) Overlap {
	other, ok := sink.(MySQLSink)
	if !ok || s.Table != other.Table || s.Target() != other.Target() && (place(s) == "" || place(s) != place(other)) {
		return Overlap{}
	}
	return Overlap{Text: "table " + s.Table + ": each replaces the other's row of a key; " + ownTableOrShared, Replaces: true, Shared: s.Shared || other.Shared}
}

func parseMySQL(f Field, j *Job) described {
	m := f.Fields(append([]string{"target", "table", "form", "columns", "key", "shared"}, databaseFields...)...)
	server, named := targetName(m["target"])
	s := MySQLSink{Server: server, Shared: m["shared"].Flag()}
	if !f.IsMapping() || m["form"].Choice("upsert") == "" {
		return nil
	}
	s.Flat = parseFlat(m, j, []string{"upsert"})
	s.Flat.parseDatabaseFields(m)
	s.checkColumns(f)
	if !s.parseTable(m["table"]) || !named {
		return nil
	}
	return s
}

func (s *MySQLSink) parseTable(f Field) bool {
	const expected = "TABLE or DATABASE.TABLE, each of at most 64 characters"
	if !f.Require(expected) {
		return false
	}
	name, ok := f.Text(expected)
	parts := strings.Split(name, ".")
	if ok && (len(parts) > 2 || !lists.All(parts, isMySQLName)) {
		f.Fail(expected, "%s is %q", f.Path(), f.Shorten(name))
		return false
	}
	s.Table = parts[len(parts)-1]
	if len(parts) == 2 {
		s.Database = parts[0]
	}
	if strings.EqualFold(s.Table, MySQLCursors) || strings.EqualFold(s.Table, MySQLVersions) {
		f.Fail("another table", "%s is %s, which is one of Watershed's own", f.Path(), s.Table)
	}
	return ok
}

func (s MySQLSink) checkColumns(f Field) {
	names := namesOf(s.Flat.Columns)
	for _, name := range names {
		if !isMySQLName(name) {
			f.Fail("at most 64 characters, without emoji or a space at the end", "a table can't have a column %q", f.Shorten(name))
		}
	}
	for name, earlier := range alike(names, strings.ToLower) {
		f.Fail("another name for one of them", "MySQL takes the columns %q and %q for the same", f.Shorten(earlier), f.Shorten(name))
	}
}

func isMySQLName(name string) bool {
	const maxLength = 64
	forbidden := func(r rune) bool { return r == 0 || r > 0xffff }
	return name != "" && utf8.RuneCountInString(name) <= maxLength && !strings.HasSuffix(name, " ") && !strings.ContainsFunc(name, forbidden)
}
