package region

import (
	"context"
	"fmt"
	"strings"
	"testing"

	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

func TestASecondJobForTheRowsOfATableIsRefused(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, 1)
	jobs := watershedv1.NewJobServiceClient(c.conn(0))
	file := func(name, topic, aggregate, table string) string {
		return fmt.Sprintf("{name: %s, sources: [{topic: %s, format: json, time: ts, key: [k], aggregates: {%s}}], window: {tumbling: 1m}, "+
			"emit: {sinks: [{postgres: {target: db, table: %s}}]}}", name, topic, aggregate, table)
	}
	refused := func(file, want string) {
		t.Helper()
		if _, err := jobs.Apply(t.Context(), &watershedv1.ApplyJobRequest{File: []byte(file)}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %s", file, err, want)
		}
	}
	until(t, "apply a job with a table", func(ctx context.Context) error {
		_, err := jobs.Apply(ctx, &watershedv1.ApplyJobRequest{File: []byte(file("first", "in", "n: count()", "t"))})
		return err
	})
	refused(file("first", "in", "n: sum(x)", "t"), "job apply FILE --replace")
	refused(file("second", "in", "n: sum(x)", "t"), "and job first both write to table t")
	refused(file("second", "in", "xmin: min(x)", "u"), `can't have a column "xmin"`)
	c.apply(0, file("second", "in", "n: sum(x)", "u"))
	refused(file("second", "in", "n: sum(x)", "t"), "and job first both write to table t")
	refused(file("third", "other", "n: count()", "t"), "or the option shared")
	c.apply(0, file("third", "other", "n: count()", "t, shared: true"))
	if w := c.apply(0, file("fourth", "other", "n: sum(x)", "s.t")).GetWarnings(); !strings.Contains(fmt.Sprint(w), "and job first both write to table t") {
		t.Errorf("a job that may have another table is applied with %q", w)
	}
	shown, err := jobs.Show(t.Context(), &watershedv1.ShowJobRequest{Name: "first"})
	if w := shown.GetJob().GetWarnings(); !strings.Contains(fmt.Sprint(w), "and job fourth both write to table t") {
		t.Errorf("the first job has the warnings %q, %v", w, err)
	}
}
