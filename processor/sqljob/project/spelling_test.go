package project

import (
	"io/fs"
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/sql"
)

func TestTheCatalogSpellsViewsAndPipesAsTheirStatementsDo(t *testing.T) {
	const text = `CREATE SOURCE s (n INT) WITH (format = 'json');
		CREATE MATERIALIZED VIEW "PageViews" AS SELECT n FROM s; CREATE MATERIALIZED VIEW "../Größe" AS SELECT n FROM s;
		CREATE SINK "My Pipe" WITH (kafka.topic = 'out') AS SELECT n FROM s;`
	c := NewCatalog([]Definition{
		{Name: "pageviews", SQL: text, Job: true}, {Name: strict.JobName("../Größe"), SQL: text, Job: true}, {Name: strict.JobName("My Pipe"), SQL: text, Pipe: true},
	})
	names := lists.Map(c.Objects(sql.KindMaterializedView, sql.KindSink), func(o *Object) string { return o.Name })
	if want := []string{"../Größe", "My Pipe", "PageViews"}; !slices.Equal(names, want) {
		t.Errorf("the names are %q, want %q", names, want)
	}
	paths := lists.Map(c.Export().Files, func(f File) string { return f.Name })
	if i := slices.IndexFunc(paths, func(path string) bool { return !fs.ValidPath(path) || strings.Count(path, "/") > 1 }); i >= 0 {
		t.Errorf("a name has become the path %s", paths[i])
	}
}
