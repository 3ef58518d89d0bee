package job

import (
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/processor/plan"
)

// Overlaps lists the targets that a job shares with another one. place tells where a sink's database, folder or bucket is, since it may
// have several names, or returns "". Webhooks are made to be shared: each request names its job.
func (j *Job) Overlaps(other *Job, place func(sinks.Sink) string) (list []plan.Overlap) {
	return j.bare().Overlaps(other.bare(), place)
}
