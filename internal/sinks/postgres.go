package sinks

import (
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/watershed-db/watershed/internal/lists"
)

var postgres = &Kind{
	Name:          "postgres",
	parse:         parsePostgres,
	Settings:      []Setting{{Name: "dsn", Form: Secret}, region},
	Transactional: true,
	Readable:      true,
	FailsOver:     true,
	TriedFirst:    true,

	TakesDocuments: true,
}

// PostgresSink is a table of a PostgreSQL database. Exactly one of Database and DSN is set.
type PostgresSink struct {
	Database string // the name of a target in the nodes' configuration
	DSN      string // the name of a secret
	Schema   string // "": by the connection's search path
	Table    string
	Append   bool  // each version is a row; else the table has the current rows
	Flat     *Flat `json:",omitempty"` // nil, unless the file names a form
	Shared   bool  `json:",omitempty"` // other jobs may write the same keys
	// ParsesTexts says that a column of json or jsonb gets a text which is valid JSON as that, and not as a string.
	ParsesTexts bool `json:",omitempty"`

	// These say how the table is looked up. They are no part of the Target, so a job that gains them can keep its table.
	SearchPath string `json:",omitempty"` // schemas between commas, in place of the connection's
	FoldCase   bool   `json:",omitempty"` // a table with the name in lower case comes first
}

// Schemas returns those in which the table is looked up, in order, or nil for those of the connection.
func (s PostgresSink) Schemas() []string {
	switch {
	case s.Schema != "":
		return []string{s.Schema}
	case s.SearchPath != "":
		return lists.Map(strings.Split(s.SearchPath, ","), strings.TrimSpace)
	}
	return nil
}

// Names returns those under which the table is looked up, in order.
func (s PostgresSink) Names() []string {
	if s.FoldCase {
		return []string{FoldIdentifier(s.Table), s.Table}
	}
	return []string{s.Table}
}

// FoldIdentifier returns what PostgreSQL makes of a name without quotes. In UTF-8 it lowers only the letters of ASCII.
func FoldIdentifier(name string) string {
	return strings.Map(func(r rune) rune {
		if 'A' <= r && r <= 'Z' {
			return r - 'A' + 'a'
		}
		return r
	}, name)
}

// Kind implements Sink.
func (PostgresSink) Kind() string { return "postgres" }

// Target implements Sink.
func (s PostgresSink) Target() string {
	return s.Database + s.DSN + "/" + strings.TrimPrefix(s.Schema+"."+s.Table, ".")
}

func (s PostgresSink) traits() Traits {
	t := Traits{Flat: s.Flat}
	return t
}

func (PostgresSink) nameWarnings(*Job) []string { return nil }

func (s PostgresSink) overlap(sink Sink, place func(Sink) string) Overlap {
	other, ok := sink.(PostgresSink)
	sameName := s.Database == other.Database && s.DSN == other.DSN
	mine, theirs := s.Schemas(), other.Schemas()
	if !ok || !intersect(s.Names(), other.Names()) || mine != nil && theirs != nil && !intersect(mine, theirs) ||
		!sameName && (place(s) == "" || place(s) != place(other)) {
		return Overlap{}
	}
	table := "table " + s.Table
	sure := s.Names()[0] == other.Names()[0] && append(mine, "public")[0] == append(theirs, "public")[0]
	if !sure {
		table += ", unless their search paths differ"
	}
	if s.Append && other.Append {
		o := Overlap{Text: table + ": only the column generation tells their rows apart; give it a table of its own"}
		if sure {
			o.Union = table
		}
		return o
	}
	return Overlap{Text: table + ": each replaces the other's row of a window and key; " + ownTableOrShared, Replaces: sure, Shared: s.Shared || other.Shared}
}

func intersect(a, b []string) bool {
	return slices.ContainsFunc(a, func(name string) bool { return slices.Contains(b, name) })
}

// misfit refuses what would need another unique index.
func (s PostgresSink) misfit(other Sink, mine, theirs []string) string {
	switch {
	case s.Append != other.(PostgresSink).Append:
		return "is written in the other mode: keep the mode, or name another table"
	case !slices.Equal(slices.Sorted(slices.Values(mine)), slices.Sorted(slices.Values(theirs))):
		return "has the key (" + strings.Join(theirs, ", ") + "), not (" + strings.Join(mine, ", ") + "): keep the key's members, or name another table"
	}
	return ""
}

// MaxIdentifier is how many bytes of a name PostgreSQL keeps.
const MaxIdentifier = 63

var secretName = sync.OnceValue(func() *regexp.Regexp { // every start would take milliseconds longer
	return regexp.MustCompile(`^(env:[A-Za-z_][A-Za-z0-9_]{0,127}|file:[^\x00-\x1f]{1,512})$`)
})

func parsePostgres(f Field, j *Job) described {
	m := f.Fields(append([]string{"target", "dsn", "table", "mode", "form", "columns", "key", "search_path", "fold_case", "shared", "parse_texts"}, databaseFields...)...)
	var s PostgresSink
	ok := false
	switch dsn := m["dsn"]; {
	case dsn.Given() && m["target"].Given():
		dsn.FailAtName("one of them", "%s has both target and dsn", f.Path())
	case dsn.Given():
		const expected = "env:NAME or file:PATH"
		s.DSN, ok = dsn.Text(expected)
		if ok && !secretName().MatchString(s.DSN) {
			dsn.Fail(expected, "%s is not the name of a secret", dsn.Path()) // and the value is not quoted: it may be the secret
			ok = false
		}
	default:
		s.Database, ok = targetName(m["target"])
	}
	s.Append = m["mode"].Choice("upsert", "append") == "append"
	s.Flat = parseFlat(m, j, []string{"upsert"}, append([]string{"columns", "key"}, databaseFields...)...)
	if s.Flat != nil {
		s.Flat.parseDatabaseFields(m)
		s.checkFlat(m)
	}
	const expected = "TABLE or SCHEMA.TABLE, each of at most 63 bytes"
	table := m["table"]
	if !table.Require(expected) {
		return nil
	}
	name, given := table.Text(expected)
	parts := strings.Split(name, ".")
	if given && (len(parts) > 2 || slices.ContainsFunc(parts, notIdentifier)) {
		table.Fail(expected, "%s is %q", table.Path(), f.Shorten(name))
		return nil
	}
	s.Table = parts[len(parts)-1]
	if len(parts) == 2 {
		s.Schema = parts[0]
	}
	s.FoldCase, s.Shared = m["fold_case"].Flag(), m["shared"].Flag()
	s.ParsesTexts = m["parse_texts"].Flag()
	s.parseSearchPath(m["search_path"])
	s.checkNames(f, flatColumns(f, j))
	if !ok || !given {
		return nil
	}
	return s
}

func (s *PostgresSink) parseSearchPath(f Field) {
	if !f.Given() {
		return
	}
	const expected = "schemas between commas, each of at most 63 bytes"
	s.SearchPath, _ = f.Text(expected)
	if slices.ContainsFunc(s.Schemas(), notIdentifier) {
		f.Fail(expected, "%s is %q", f.Path(), f.Shorten(s.SearchPath))
	}
}

func (s PostgresSink) checkFlat(m map[string]Field) {
	if s.Append {
		m["mode"].Fail("one of them", "the sink has the mode append, and the form upsert")
	}
	for i, c := range s.Flat.Columns {
		if slices.ContainsFunc(s.Flat.Columns[:i], func(earlier FlatColumn) bool { return earlier.From == c.From }) {
			m["form"].Fail("it once; the table can generate the other", "two columns are from %s", c.From)
		}
		if notIdentifier(c.Name) || slices.Contains(systemColumns, c.Name) {
			m["form"].Fail("at most 63 bytes, and none of "+strings.Join(systemColumns, ", "), "a table can't have a column %q", m["form"].Shorten(c.Name))
		}
	}
}

func notIdentifier(name string) bool {
	return name == "" || len(name) > MaxIdentifier || strings.ContainsRune(name, 0)
}

// ClaimsPrefix begins the names of the tables in which a PostgreSQL sink notes whose key a row has.
const ClaimsPrefix = "watershed_keys_"

// systemColumns are those that every table of PostgreSQL has.
var systemColumns = []string{"tableoid", "xmin", "cmin", "xmax", "cmax", "ctid"}

func isOwnTable(name string) bool {
	return slices.Contains([]string{"watershed_cursors", "watershed_rejected", "watershed_unlogged"}, name) ||
		(strings.HasPrefix(name, ClaimsPrefix) && len(name) == len(ClaimsPrefix)+16)
}

func (s PostgresSink) checkNames(f Field, columns []Column) {
	for _, c := range columns {
		if slices.Contains(systemColumns, c.Name) {
			f.Unfit("other names than "+strings.Join(systemColumns, ", "), "%s can't have a column %q: PostgreSQL gives every table one", f.Path(), c.Name)
		}
		if notIdentifier(c.Name) {
			f.Fail("names of at most 63 bytes", "%s can't have a column %q", f.Path(), f.Shorten(c.Name))
		}
	}
	if slices.ContainsFunc(s.Names(), isOwnTable) {
		f.Unfit("another table", "%s.table is %s, which is one of Watershed's own", f.Path(), s.Table)
	}
	if schema, ok := lists.Find(s.Schemas(), func(name string) bool { return strings.HasPrefix(name, "pg_") }); ok {
		f.Unfit("a schema whose name does not begin with pg_", "%s.table is in %s, and PostgreSQL keeps such schemas for itself", f.Path(), schema)
	}
}
