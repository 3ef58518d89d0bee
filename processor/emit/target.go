package emit

import (
	"encoding/hex"
	"strconv"

	"github.com/watershed-db/watershed/processor/job"
)

// Checker is an Opener that can tell, without calling anybody, that this node can't write to a sink.
type Checker interface {
	Check(sink job.Sink) error
}

// Locator is an Opener whose targets may have several names.
type Locator interface {
	// Place returns where a sink's database, folder or bucket is, or "". It calls nobody.
	Place(sink job.Sink) string
}

// GenerationName returns what tables, files and requests call the generation: its id and the job's tag. With the tag, a job that was
// deleted and applied again has another one. Its revisions and epochs can't be compared with the earlier ones.
func (s Spec) GenerationName() string { return hex.EncodeToString(s.Generation[:]) + s.Tag }

// AppendRanked appends the JSON of a row or its retraction, with epoch and generation as its last members.
func (s Spec) AppendRanked(b []byte, row *job.Row) []byte {
	b = s.Job.AppendSent(b, row)
	b = strconv.AppendUint(append(b[:len(b)-1], `,"epoch":`...), s.Epoch, 10)
	b = hex.AppendEncode(append(b, `,"generation":"`...), s.Generation[:])
	return append(append(b, s.Tag...), `"}`...)
}
