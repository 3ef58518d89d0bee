package remote

import (
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql/query"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

func TestAViewAndItsColumnsHaveTheNamesThatItsAuthorWrote(t *testing.T) {
	const text = watershedv1.ColumnType_KIND_TEXT
	own := []string{"complete", "row", "revision", "Date Time"}
	n := &node{
		view:    "Rides",
		columns: &watershedv1.Columns{Key: []string{"complete", "row"}, KeyTypes: types(text, text), Values: own[1:], ValueTypes: types(text, text, text), Own: own},
		rows: []*watershedv1.Row{{
			Key: values(crdt.Text("a"), crdt.Text("id")), Values: values(crdt.Text("b"), crdt.Text("c"), crdt.Text("d")), Revision: 7,
		}},
	}
	q, err := prepare(n, `SELECT * FROM "Rides"`)
	if err != nil {
		t.Fatal(err)
	}
	expect(t, strings.Join(lists.Map(q.Columns, func(c query.Column) string { return c.Name }), ","), strings.Join(own, ","))
	expect(t, run(q, nil), `["a","b","c","d"]`)
	expect(t, run(prepare(n, `SELECT row, row_row, revision, row_revision, complete, row_complete FROM public."Rides"`)), `["b","id","c",7,"a",false]`)
	expect(t, run(prepare(n, `SELECT matviewname FROM pg_matviews`)), `["Rides"]`)
}
