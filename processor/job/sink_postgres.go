package job

import (
	"regexp"
	"slices"
	"strings"
	"sync"

	"go.yaml.in/yaml/v3"

	"github.com/watershed-db/watershed/internal/strict"
)

// PostgresSink is a table of a PostgreSQL database. Exactly one of Database and DSN is set.
type PostgresSink struct {
	Database string // the name of a target in the nodes' configuration
	DSN      string // the name of a secret
	Schema   string // "": by the connection's search path
	Table    string
	Append   bool // each version is a row; else the table has the current rows
}

// Kind implements Sink.
func (PostgresSink) Kind() string { return "postgres" }

// Target implements Sink.
func (s PostgresSink) Target() string {
	return s.Database + s.DSN + "/" + strings.TrimPrefix(s.Schema+"."+s.Table, ".")
}

// maxIdentifier is how many bytes of a name PostgreSQL keeps.
const maxIdentifier = 63

var secretName = sync.OnceValue(func() *regexp.Regexp { // every start would take milliseconds longer
	return regexp.MustCompile(`^(env:[A-Za-z_][A-Za-z0-9_]{0,127}|file:[^\x00-\x1f]{1,512})$`)
})

func (p *parser) postgresSink(n *yaml.Node, what string) Sink {
	m := p.Fields(n, what, "target", "dsn", "table", "mode")
	var s PostgresSink
	ok := false
	switch dsn := m["dsn"]; {
	case dsn.Given() && m["target"].Given():
		p.Fail(dsn.Key, "one of them", "%s has both target and dsn", what)
	case dsn.Given():
		const expected = "env:NAME or file:PATH"
		s.DSN, ok = p.Text(dsn.Value, what+".dsn", expected)
		if ok && !secretName().MatchString(s.DSN) {
			p.Fail(dsn.Value, expected, "%s.dsn is not the name of a secret", what) // and the value is not quoted: it may be the secret
			ok = false
		}
	default:
		s.Database, ok = p.targetName(n, m, what)
	}
	s.Append = p.choice(m["mode"], what+".mode", "upsert", "append") == "append"
	const expected = "TABLE or SCHEMA.TABLE, each of at most 63 bytes"
	table, given := p.Need(n, m, what, "table", expected)
	if !given {
		return nil
	}
	name, given := p.Text(table, what+".table", expected)
	parts := strings.Split(name, ".")
	if given && (len(parts) > 2 || slices.ContainsFunc(parts, notIdentifier)) {
		p.Fail(table, expected, "%s.table is %q", what, strict.Shorten(name))
		return nil
	}
	s.Table = parts[len(parts)-1]
	if len(parts) == 2 {
		s.Schema = parts[0]
	}
	columns := p.flatColumns(n, what)
	p.checkTableNames(n, what, s, columns)
	for _, c := range columns {
		if notIdentifier(c.Name) {
			p.Fail(n, "names of at most 63 bytes", "%s can't have a column %q", what, strict.Shorten(c.Name))
		}
	}
	if !ok || !given {
		return nil
	}
	return s
}

func notIdentifier(name string) bool {
	return name == "" || len(name) > maxIdentifier || strings.ContainsRune(name, 0)
}
