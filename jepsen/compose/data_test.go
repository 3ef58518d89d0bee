package compose

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/sql/query"
)

// The records span a midnight in New York, and the hour that its clocks skip.
var (
	zones = []string{"UTC", "America/New_York"}
	begin = time.Date(2026, 3, 8, 2, 0, 0, 0, time.UTC)
)

// now is the value of now().
const now = "2026-03-08T12:00:00Z"

const (
	twice     = `CREATE FUNCTION twice(x BIGINT) RETURNS BIGINT RETURN x * 2;`
	functions = twice + "\nCREATE FUNCTION served(x BIGINT) RETURNS BIGINT AS 'numbers.served';\n"

	declarations = `CREATE SOURCE events (id BIGINT, k TEXT, v BIGINT, ts TIMESTAMPTZ, WATERMARK FOR ts AS ts) WITH (format = 'json');
CREATE SOURCE clicks (id BIGINT, k TEXT, v BIGINT, ts TIMESTAMPTZ, WATERMARK FOR ts AS ts) WITH (format = 'json');
CREATE TABLE users (k TEXT PRIMARY KEY, bonus BIGINT, ts TIMESTAMPTZ, WATERMARK FOR ts AS ts) WITH (format = 'json', envelope = 'upsert');
` + functions

	tables = `CREATE TABLE events (id BIGINT, k TEXT COLLATE "C", v BIGINT, ts TIMESTAMPTZ);
CREATE TABLE clicks (LIKE events);
CREATE TABLE versions (k TEXT COLLATE "C", bonus BIGINT, ts TIMESTAMPTZ);
CREATE TABLE users (LIKE versions);
` + twice
)

var (
	eventColumns = []query.Column{
		{Name: "id", Type: sqltype.Of(sqltype.Int)}, {Name: "k", Type: sqltype.Of(sqltype.Text)},
		{Name: "v", Type: sqltype.Of(sqltype.Int)}, {Name: "ts", Type: sqltype.Of(sqltype.Timestamptz)},
	}
	userColumns = []query.Column{eventColumns[1], {Name: "bonus", Type: eventColumns[2].Type}, eventColumns[3]}
)

// relation is a source's records, or the current rows of a table.
type relation struct {
	name    string
	columns []query.Column
	rows    [][]crdt.Value
}

func minute(n int) crdt.Value {
	return query.Time(begin.Add(time.Duration(n) * time.Minute).UnixMilli())
}

// events has nulls, equal values, and times on the bounds of windows. No two records have the same time.
func events() relation {
	r := relation{name: "events", columns: eventColumns}
	keys := []crdt.Value{crdt.Text("a"), crdt.Text("b"), crdt.Text("a"), crdt.Text("c"), crdt.Null(), crdt.Text("b"), crdt.Text("a")}
	for i := range 24 {
		v := crdt.Int(int64(i * i % 11 % 6))
		if i%9 == 5 {
			v = crdt.Null()
		}
		r.rows = append(r.rows, []crdt.Value{crdt.Int(int64(i + 1)), keys[i%len(keys)], v, minute(20*i + i%2*7)})
	}
	return r
}

// clicks has every third event, and records that share only an id with one, or nothing.
func clicks() relation {
	r := relation{name: "clicks", columns: eventColumns}
	keys := []crdt.Value{crdt.Text("b"), crdt.Text("a"), crdt.Text("d")}
	for i, event := range events().rows {
		switch i % 3 {
		case 0:
			r.rows = append(r.rows, event)
		case 1:
			r.rows = append(r.rows, []crdt.Value{crdt.Int(int64(i * i % 29)), keys[i/3%len(keys)], crdt.Int(int64(i % 5)), minute(20*i + 11)})
		}
	}
	return r
}

// versions has the changes of the table users. Its last three are the current rows.
func versions() relation {
	version := func(k string, bonus int64, at int) []crdt.Value {
		return []crdt.Value{crdt.Text(k), crdt.Int(bonus), minute(at)}
	}
	return relation{"versions", userColumns, [][]crdt.Value{
		version("a", 7, -60), version("b", 8, 50), version("d", 2, 70), version("a", 5, 200), version("b", 1, 330),
	}}
}

func users() relation { return relation{"users", userColumns, versions().rows[2:]} }

// records returns the rows in JSON.
func (r relation) records() []string {
	return lists.Map(r.rows, func(row []crdt.Value) string {
		var members []string
		for i, v := range row {
			members = append(members, fmt.Sprintf("%q:%s", r.columns[i].Name, v.AppendJSON(nil)))
		}
		return "{" + strings.Join(members, ",") + "}"
	})
}

// writeTopics returns a directory with a file for each topic.
func writeTopics(t *testing.T) string {
	dir := t.TempDir()
	for topic, r := range map[string]relation{"events": events(), "clicks": clicks(), "users": versions()} {
		if err := os.WriteFile(filepath.Join(dir, topic), []byte(strings.Join(r.records(), "\n")+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}
