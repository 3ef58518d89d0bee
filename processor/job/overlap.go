package job

import (
	"github.com/watershed-db/watershed/processor/plan"
)

// Overlap is a target that two jobs write to.
type Overlap = plan.Overlap

// Overlaps lists the targets that a job shares with another one. place tells where a sink's database, folder or bucket is, since it may
// have several names, or returns "". Webhooks are made to be shared: each request names its job.
func (j *Job) Overlaps(other *Job, place func(Sink) string) (list []Overlap) {
	return j.bare().Overlaps(other.bare(), place)
}
