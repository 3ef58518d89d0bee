package enginetest

import (
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/decode"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/operator"
	"github.com/watershed-db/watershed/processor/plan"
)

// Failer is what fails a test or a rapid check.
type Failer interface{ Fatal(args ...any) }

// ParseJob returns the job of a file that must be valid.
func ParseJob(t Failer, file string) *plan.Plan {
	j, err := job.LoadJob("job.yaml", []byte(file))
	if err != nil {
		t.Fatal(err)
	}
	return j
}

// Rides is the source that NewOperator and TakeAll read.
var Rides = crdt.Source{Region: "us", Topic: "rides"}

// NewOperator returns the operator of Rides in a job, at its first point.
func NewOperator(t testing.TB, file string, columns ...decode.Column) *operator.Operator {
	t.Helper()
	o, err := operator.New(ParseJob(t, file).First(), Rides, decode.Layout{Columns: columns}, crdt.FirstPoint(Rides, 0))
	if err != nil {
		t.Fatal(err)
	}
	return o
}
