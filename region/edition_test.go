package region

import (
	"fmt"
	"testing"

	"github.com/watershed-db/watershed/internal/edition"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

func TestAJobKeepsItsEditionUnlessItsFileNamesAnother(t *testing.T) {
	t.Parallel()
	c := newClustersWith(t, 1, 1, func(o *Options) { o.Config.Edition = edition.Of2027 }, "a")[0]
	jobs := watershedv1.NewJobServiceClient(c.conn(0))
	file := func(name, option, item string) []byte {
		return fmt.Appendf(nil, "CREATE SOURCE s (n INT) WITH (format = 'json'); CREATE MATERIALIZED VIEW %s WITH (%s) AS SELECT %s AS x FROM s", name, option, item)
	}
	check := func(name, after, want string) {
		t.Helper()
		shown, err := jobs.Show(t.Context(), &watershedv1.ShowJobRequest{Name: name})
		if j := shown.GetJob(); j.GetEdition() != want {
			t.Errorf("after %s, %s has the edition %q, want the edition %q: %v", after, name, j.GetEdition(), want, err)
		}
	}
	const plain = "retention = '9d'"
	for _, step := range []struct{ name, option, want string }{
		{"a", plain, "2027"}, {"a", "edition = 'none'", ""}, {"a", plain, ""},
		{"b", "edition = 'none'", ""}, {"b", "edition = 2027", "2027"}, {"b", plain, "2027"},
	} {
		if _, err := jobs.Apply(t.Context(), &watershedv1.ApplyJobRequest{FileName: "x.sql", File: file(step.name, step.option, "sum(n)")}); err != nil {
			t.Fatal(err)
		}
		check(step.name, step.option, step.want)
	}
	for name, want := range map[string]string{"a": "", "b": "2027"} {
		replay := &watershedv1.ReplayRequest{Name: name, FileName: "x.sql", File: file(name, plain, "max(n)")}
		if _, err := watershedv1.NewLifecycleServiceClient(c.conn(0)).Replay(t.Context(), replay); err != nil {
			t.Fatal(err)
		}
		check(name+"-v2", "a replay", want)
	}
}
