package region

import (
	"fmt"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// views returns SQL with a view view_N for each select list.
func views(lists ...string) []byte {
	text := []byte("CREATE SOURCE s (k TEXT, n INT) WITH (format = 'json');\n")
	for i, items := range lists {
		text = fmt.Appendf(text, "CREATE MATERIALIZED VIEW view_%d AS SELECT k, %s FROM s GROUP BY k;\n", i+1, items)
	}
	return text
}

func TestTheAPITakesSQLAndTheNamesOfViews(t *testing.T) {
	t.Parallel()
	c := newClustersWith(t, 1, 1, func(o *Options) { o.Config.Limits.Jobs = 2 }, "a")[0]
	jobs, lifecycle := watershedv1.NewJobServiceClient(c.conn(0)), watershedv1.NewLifecycleServiceClient(c.conn(0))
	apply := func(file []byte) (*watershedv1.ApplyJobResponse, error) {
		return jobs.Apply(t.Context(), &watershedv1.ApplyJobRequest{FileName: "x.sql", File: file})
	}
	refused := func(file []byte, code codes.Code, want string, running int) {
		t.Helper()
		_, err := apply(file)
		all, _ := jobs.List(t.Context(), &watershedv1.ListJobsRequest{})
		if status.Code(err) != code || !strings.Contains(err.Error(), want) || len(all.GetJobs()) != running {
			t.Fatalf("%v, with %d jobs; want %q", err, len(all.GetJobs()), want)
		}
	}
	const sum = "sum(n)"
	c.apply(0, string(views(sum)))
	refused(views(sum, sum, "sum(m)"), codes.InvalidArgument, "x.sql:4:50: ", 1)
	refused(views(sum, sum, sum, sum, sum), codes.ResourceExhausted, "nothing was applied: jobs: the deployment has 1, the limit is 2, and the file needs 4 more", 1)
	const toTable = "\nemit: {sinks: [{postgres: {target: main, table: sums}}]}"
	twins := []*watershedv1.JobFile{{File: []byte(toyJob + toTable)}, {File: []byte(strings.Replace(toyJob, "toy", "twin", 1) + toTable)}}
	if _, err := jobs.Apply(t.Context(), &watershedv1.ApplyJobRequest{Together: twins}); !strings.Contains(fmt.Sprint(err), "job toy both write to table sums") {
		t.Error(err)
	}
	const circle = `CREATE SOURCE a (k TEXT) WITH (format = 'json'); CREATE SINK there WITH (kafka.topic = 'b') AS SELECT k FROM a;
		CREATE SOURCE b (k TEXT) WITH (format = 'json'); CREATE SINK back WITH (kafka.topic = 'a') AS SELECT k FROM b`
	refused([]byte(circle), codes.InvalidArgument, "nothing was applied: x.sql: the pipe (topic-to-topic job) would form a cycle", 1)
	c.apply(0, string(views(sum, sum)))

	if gone, err := jobs.Delete(t.Context(), &watershedv1.DeleteJobRequest{Name: "view_1"}); !gone.GetExisted() {
		t.Fatal(err)
	}
	changed := views(sum, sum+", max(n) AS most")
	refused(changed, codes.FailedPrecondition, "nothing was applied: job view-2 is already running, and this change affects its results: ", 1)
	found, err := jobs.Validate(t.Context(), &watershedv1.ValidateJobRequest{File: changed})
	if len(found.GetResults()) != 2 || found.GetProblems() != nil || !strings.Contains(found.GetFindings().GetRefusal(), "column most (job.sql:3:54)") {
		t.Errorf("%v, %v", found, err)
	}
	replay, err := lifecycle.Replay(t.Context(), &watershedv1.ReplayRequest{Name: "view_2", FileName: "x.sql", File: changed, DryRun: true})
	if replay.GetGeneration() != "view-2-v2" {
		t.Errorf("%v, %v", replay, err)
	}

	const sink = "CREATE SINK FROM view_1 WITH (kafka.topic = 'out', kafka.form = 'upsert'"
	file := append(views(sum, sum), sink+")"...)
	if out, err := apply(file); err != nil || !out.GetResults()[0].GetChanged() || out.GetResults()[1].GetChanged() {
		t.Fatalf("%v, %v", out, err)
	}
	refused(append(views(sum, sum), sink+", kafka.key_format = 'text')"...), codes.InvalidArgument, "the sink kafka out has the key (k)", 2)
	if shown, err := jobs.Show(t.Context(), &watershedv1.ShowJobRequest{Name: "View_2"}); shown.GetJob().GetSql() != string(file) {
		t.Errorf("%v, %v", shown, err)
	}
	scan, err := watershedv1.NewStateServiceClient(c.conn(0)).Scan(t.Context(), &watershedv1.ScanRequest{Selection: &watershedv1.Selection{Job: "view_2"}})
	if err == nil {
		_, err = scan.Recv()
	}
	if err != nil {
		t.Error(err)
	}
}
