package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

func TestNoReaderKeepsTheOldDefinitionOfAView(t *testing.T) {
	t.Parallel()
	d := startDDL(t, "--regions", east)
	const (
		source = "CREATE SOURCE events (k TEXT, n INT) WITH (format = 'json');\n"
		sums   = "MATERIALIZED VIEW sums AS SELECT k, sum(n) AS n FROM events WHERE n > %d GROUP BY k;\n"
		total  = "CREATE MATERIALIZED VIEW total AS SELECT sum(n) AS n FROM sums;\n"
	)
	file := func(name, text string) string {
		path := filepath.Join(t.TempDir(), name+".sql")
		noError(t, os.WriteFile(path, []byte(text), 0o600))
		return path
	}
	job := func(args ...string) result {
		return watershed(t, nil, append(append([]string{"job"}, args...), d.endpoint(east)...)...)
	}
	s := d.session(east)
	s.run(source + "CREATE SOURCE others (k TEXT, n INT) WITH (format = 'json')")
	d.produceLines("others", `{"k":"a","n":100}`)
	d.produceLines("events", `{"k":"a","n":1}`, `{"k":"a","n":2}`, `{"k":"b","n":4}`, `{"k":"b","n":8}`)
	s.run("CREATE " + fmt.Sprintf(sums, 0) + total + "CREATE MATERIALIZED VIEW doubled AS SELECT 2 * n AS n FROM total")
	s.awaits("SELECT n FROM doubled", "30\n")

	// A statement replaces the readers too, or nothing.
	s.run("CREATE OR REPLACE " + fmt.Sprintf(sums, 1))
	s.awaits("SELECT n FROM total; SELECT n FROM doubled", "14\n28\n")
	s.fails("CREATE OR REPLACE MATERIALIZED VIEW sums AS SELECT k, count(*) AS c FROM events GROUP BY k", "2BP01", "total")
	s.awaits("SELECT sum(n) FROM sums", "14\n")
	s.run("DROP MATERIALIZED VIEW doubled")

	// A command needs their files.
	changed := file("sums", "CREATE "+fmt.Sprintf(sums, 2))
	job("apply", changed, "--replace").refused(t, 1, "would keep its old definition: total")
	d.inJob(east, "apply", changed, file("total", total), "--replace")
	s.awaits("SELECT n FROM total", "12\n")
	job("switch", "sums", "--undo").refused(t, 1, "would keep its old definition: total")
	d.inJob(east, "switch", "sums", "--undo", "--force")
	listed, err := ask(t, d.Regions[east].GRPC, settleWithin, watershedv1.NewJobServiceClient, watershedv1.JobServiceClient.List,
		&watershedv1.ListJobsRequest{Only: "total", FilesOnly: true, WithReads: true})
	noError(t, err)
	if reads := listed.GetJobs()[0].GetReads(); len(reads) != 1 || reads[0].GetState() != "changed" {
		t.Errorf("after a forced switch, the list says that total reads %v", reads)
	}

	s.run("CREATE OR REPLACE SOURCE events (k TEXT, n INT) WITH (format = 'json', topic = 'others')")
	s.awaits("SELECT n FROM total", "100\n")

	// So does a view that is deleted and created anew.
	d.inJob(east, "delete", "sums")
	changed = file("sums", "CREATE "+fmt.Sprintf(sums, 100))
	job("apply", changed).refused(t, 1, "would keep its old definition: total")
	d.inJob(east, "apply", changed, file("total", total), "--replace")
	s.awaits("SELECT n IS NULL FROM total", "t\n")
}
