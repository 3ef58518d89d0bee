package lifecycle

import (
	"testing"

	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/sourcemap"
	"github.com/watershed-db/watershed/processor/sqljob"
)

func TestAChangedViewLeavesItsReaderBehindWithoutSourceMapsToo(t *testing.T) {
	plans := func(condition string, keep func([]byte) []byte) (view, reader *plan.Plan) {
		files, err := sqljob.OpenAll("x.sql", []byte(`CREATE SOURCE e (n INT) WITH (format = 'json');
			CREATE MATERIALIZED VIEW v AS SELECT n FROM e WHERE `+condition+`; CREATE MATERIALIZED VIEW r AS SELECT sum(n) AS n FROM v`), nil)
		if err != nil {
			t.Fatal(err)
		}
		load := func(f *sqljob.File) *plan.Plan {
			p, err := job.LoadJob(f.Name, keep(f.Text))
			if err != nil {
				t.Fatal(err)
			}
			return p
		}
		return load(files[0]), load(files[1])
	}
	for name, keep := range map[string]func([]byte) []byte{"with": func(file []byte) []byte { return file }, "without": sourcemap.Strip} {
		view, reader := plans("n > 0", keep)
		changed, _ := plans("n > 1", keep)
		if !definitionOf(view)(view) {
			t.Errorf("%s source maps, a view differs from itself", name)
		}
		if has := definitionOf(changed); has(view) || has(reader) {
			t.Errorf("%s source maps, the old view or its reader has the new definition", name)
		}
	}
}
