package sinks

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"sync"
)

var postgres = &Kind{
	Name:          "postgres",
	Version:       1,
	Format:        5,
	Options:       []Pin{postgresForm},
	parse:         parsePostgres,
	Settings:      []Setting{{Name: "dsn", Form: Secret}},
	Transactional: true,
	Readable:      true,
	FailsOver:     true,
}

var postgresForm = Pin{Name: PinPrefix + "postgres.form", Version: 1, Format: 14}

// PostgresSink is a table of a PostgreSQL database. Exactly one of Database and DSN is set.
type PostgresSink struct {
	Database string // the name of a target in the nodes' configuration
	DSN      string // the name of a secret
	Schema   string // "": by the connection's search path
	Table    string
	Append   bool  // each version is a row; else the table has the current rows
	Flat     *Flat `json:",omitempty"` // nil, unless the file names a form
}

// Kind implements Sink.
func (PostgresSink) Kind() string { return "postgres" }

// Target implements Sink.
func (s PostgresSink) Target() string {
	return s.Database + s.DSN + "/" + strings.TrimPrefix(s.Schema+"."+s.Table, ".")
}

func (s PostgresSink) traits() Traits {
	if s.Flat == nil {
		return Traits{}
	}
	return Traits{Flat: s.Flat, Options: []Pin{postgresForm}}
}

func (PostgresSink) nameWarnings(*Job) []string { return nil }

func (s PostgresSink) overlap(sink Sink, place func(Sink) string) Overlap {
	other, ok := sink.(PostgresSink)
	sameName := s.Database == other.Database && s.DSN == other.DSN
	if !ok || s.Table != other.Table || s.Schema != other.Schema && s.Schema != "" && other.Schema != "" ||
		!sameName && (place(s) == "" || place(s) != place(other)) {
		return Overlap{}
	}
	table, sure := "table "+s.Table, sameName && cmp.Or(s.Schema, "public") == cmp.Or(other.Schema, "public")
	if !sure {
		table += ", unless their search paths differ"
	}
	if s.Append && other.Append {
		return Overlap{Text: table + ": only the column generation tells their rows apart; give it a table of its own"}
	}
	return Overlap{Text: table + ": each replaces the other's row of a window and key; give it a table of its own", Replaces: sure}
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

// maxIdentifier is how many bytes of a name PostgreSQL keeps.
const maxIdentifier = 63

var secretName = sync.OnceValue(func() *regexp.Regexp { // every start would take milliseconds longer
	return regexp.MustCompile(`^(env:[A-Za-z_][A-Za-z0-9_]{0,127}|file:[^\x00-\x1f]{1,512})$`)
})

func parsePostgres(f Field, j *Job) described {
	m := f.Fields("target", "dsn", "table", "mode", "form", "columns", "key")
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
	s.Flat = parseFlat(m, j, []string{"upsert"}, "columns", "key")
	if s.Flat != nil {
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
	s.checkNames(f, flatColumns(f, j))
	if !ok || !given {
		return nil
	}
	return s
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
	return name == "" || len(name) > maxIdentifier || strings.ContainsRune(name, 0)
}

// ClaimsPrefix begins the names of the tables in which a PostgreSQL sink notes whose key a row has.
const ClaimsPrefix = "watershed_keys_"

// systemColumns are those that every table of PostgreSQL has.
var systemColumns = []string{"tableoid", "xmin", "cmin", "xmax", "cmax", "ctid"}

func (s PostgresSink) checkNames(f Field, columns []Column) {
	for _, c := range columns {
		if slices.Contains(systemColumns, c.Name) {
			f.Unfit("other names than "+strings.Join(systemColumns, ", "), "%s can't have a column %q: PostgreSQL gives every table one", f.Path(), c.Name)
		}
		if notIdentifier(c.Name) {
			f.Fail("names of at most 63 bytes", "%s can't have a column %q", f.Path(), f.Shorten(c.Name))
		}
	}
	if s.Table == "watershed_cursors" || s.Table == "watershed_rejected" || strings.HasPrefix(s.Table, ClaimsPrefix) && len(s.Table) == len(ClaimsPrefix)+16 {
		f.Unfit("another table", "%s.table is %s, which is one of Watershed's own", f.Path(), s.Table)
	}
	if strings.HasPrefix(s.Schema, "pg_") {
		f.Unfit("a schema whose name does not begin with pg_", "%s.table is in %s, and PostgreSQL keeps such schemas for itself", f.Path(), s.Schema)
	}
}
