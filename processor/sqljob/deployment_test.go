package sqljob_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/processor/sqljob"
)

func TestJobsOfOneFileCannotReplaceEachOthersRows(t *testing.T) {
	const file = `CREATE SOURCE s (k TEXT, n INT) WITH (format = 'json');
		CREATE MATERIALIZED VIEW a AS SELECT k, sum(n) AS n FROM s GROUP BY k;
		CREATE MATERIALIZED VIEW b AS SELECT k, max(n) AS n FROM s GROUP BY k;
		CREATE SINK FROM a WITH (postgres.target = 'shop', postgres.table = 'one');
		CREATE SINK FROM b WITH (postgres.target = 'shop', postgres.table = '%s');`
	d := sqljob.Deployment{}
	for table, want := range map[string]string{"one": "and job a both write to table one", "two": "<nil>"} {
		if _, err := sqljob.OpenAt(t.Context(), d, "x.sql", fmt.Appendf(nil, file, table), nil); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("with table %s: %v, want %s", table, err, want)
		}
	}
}
