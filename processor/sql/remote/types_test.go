package remote

import (
	"strings"
	"testing"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql/pgcatalog"
	"github.com/watershed-db/watershed/processor/sql/query"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

const shopID = "a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11"

// typedNode has a view whose columns are more to SQL than their values tell.
func typedNode() *node {
	const text, number = watershedv1.ColumnType_KIND_TEXT, watershedv1.ColumnType_KIND_NUMBER
	own := []string{"window_start", "id", "opens", "doc", "n", "tags", "ip"}
	return &node{
		columns: &watershedv1.Columns{
			Key: own[1:2], KeyTypes: types(text), Own: own,
			Values: own[2:], ValueTypes: types(watershedv1.ColumnType_KIND_TIME, text, number, watershedv1.ColumnType_KIND_LIST, text),
		},
		types: map[string]string{"window_start": "timestamp(3)", "id": "uuid", "opens": "timestamp", "doc": "jsonb", "n": "bigint", "tags": "array<text>", "ip": "inet"},
		rows: []*watershedv1.Row{{
			WindowStartMs: new(int64(0)), WindowEndMs: new(int64(1000)), Key: values(crdt.Text(shopID)),
			Values: values(crdt.Text("2027-01-08T09:00:00.000Z"), crdt.Text(`{"bb":1,"a":[1,2]}`), crdt.Int(7), crdt.ListOf(crdt.Text("x")), crdt.Text("10.0.0.1")),
		}},
	}
}

func TestAViewsColumnsHaveTheirTypesOfSQL(t *testing.T) {
	q, err := prepare(typedNode(), `SELECT * FROM rides`)
	if err != nil {
		t.Fatal(err)
	}
	names := lists.Map(q.Columns, func(c query.Column) string { return pgcatalog.TypeOf(c.Type).Short })
	expect(t, strings.Join(names, " "), "timestamp text timestamp jsonb int8 _text text")
	expect(t, run(prepare(typedNode(), `SELECT opens AT TIME ZONE 'Europe/Zurich', doc::text, n / 2, tags[1] FROM rides WHERE ip > '9.0.0.1'`)),
		`["2027-01-08T08:00:00.000Z","{\"a\": [1, 2], \"bb\": 1}",3,"x"]`)
	expect(t, run(prepare(typedNode(), `SELECT avg(n + 4611686018427387904) + 1 FROM rides`)), `[4611686018427387912`)
	expect(t, run(prepare(typedNode(), `SELECT data_type FROM information_schema.columns WHERE table_name = 'rides' AND column_name IN ('opens', 'doc') ORDER BY 1`)),
		`["jsonb"] ["timestamp without time zone"]`)
}

func TestTypedColumnsStillNarrowARead(t *testing.T) {
	zurich, err := time.LoadLocation("Europe/Zurich")
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		where string
		args  []crdt.Value
		want  string
	}{
		{`id = '` + strings.ToUpper(shopID) + `'`, nil, `get id="` + shopID + `"`},
		{`id = $1`, []crdt.Value{crdt.Text(strings.ToUpper(shopID))}, `get id="` + shopID + `"`},
		{`window_start >= '1970-01-01'`, nil, "scan from 0"},
		{`window_start >= to_timestamp(-3600)`, nil, "scan from -90000000"}, // an instant is a local time within a day of it
	} {
		n := typedNode()
		q, err := prepare(n, `SELECT n FROM rides WHERE `+c.where)
		if err != nil {
			t.Fatal(err)
		}
		found := 0
		for _, err := range q.Rows(t.Context(), query.Session{Zone: zurich}, c.args) {
			if err != nil {
				t.Fatal(err)
			}
			found++
		}
		if asked := strings.Join(n.asked, "; "); asked != c.want || found != 1 {
			t.Errorf("%s finds %d rows by %s; want one by %s", c.where, found, asked, c.want)
		}
	}
}
