package processor

import (
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/decode"
	"github.com/watershed-db/watershed/processor/job"
)

// failer is what fails a test or a rapid check.
type failer interface{ Fatal(args ...any) }

func parseJob(t failer, file string) *job.Job {
	j, err := job.Parse("job.yaml", []byte(file))
	if err != nil {
		t.Fatal(err)
	}
	return j
}

var rides = crdt.Source{Region: "us", Topic: "rides"}

func newOperator(t testing.TB, file string, columns ...decode.Column) *Operator {
	t.Helper()
	o, err := NewOperator(parseJob(t, file).Plan().First(), rides, decode.Layout{Columns: columns}, crdt.FirstPoint(rides, 0))
	if err != nil {
		t.Fatal(err)
	}
	return o
}
