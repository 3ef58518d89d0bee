package jobview

import (
	"fmt"
	"time"

	"github.com/watershed-db/watershed/processor/output"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// Cut says which records the rows of a consistent job reflect, and what holds back the next cut.
type Cut struct {
	Time     *string `json:"time"`                // null before the first record
	WaitMS   int64   `json:"wait_ms"`             // by how much that is behind the newest record
	WaitsFor string  `json:"waits_for,omitempty"` // a partition, a region or a transaction
	Why      string  `json:"why,omitempty"`
	Remedy   string  `json:"remedy,omitempty"` // if it waits for a transaction
	Stepping bool    `json:"stepping"`         // the stages are computing a cut
	Unknown  string  `json:"unknown,omitempty"`
}

// newCut returns nil for a job that is not consistent. away lists the regions that can't be reached.
func newCut(j *watershedv1.Job, away func(region string) bool) *Cut {
	m := j.GetCut()
	if m == nil {
		return nil
	}
	c := &Cut{Time: output.TimeOrNull(m.GetTimeMs()), WaitMS: m.GetWaitMs(), Stepping: m.GetStepping(), Unknown: m.GetUnknown()}
	if m.GetTransaction() != "" {
		c.WaitsFor, c.Remedy = m.GetTransaction(), m.GetRemedy()
		return c
	}
	holder := m.GetHolder()
	if c.WaitMS == 0 || holder == nil {
		return c
	}
	c.WaitsFor, c.Why = "region "+holder.GetRegion(), "it has not reported its partitions"
	for _, s := range j.GetSources() {
		if p := s.GetPoint(); p.GetRegion() == holder.GetRegion() && p.GetTopic() == holder.GetTopic() && p.GetPartition() == holder.GetPartition() {
			h := NewBlockingSource(s, away(p.GetRegion()))
			c.WaitsFor, c.Why = h.Source, h.Why
			if c.Why == "" && h.Idle {
				c.Why = "it is quiet, and a record may still be on its way"
			}
		}
	}
	return c
}

// heldAfter is the wait of newer records from which a cut is not just on its way.
const heldAfter = 5 * time.Second

// IsHeld reports whether the job's rows stay behind its records, or whether that can't be ruled out. c may be nil.
func (c *Cut) IsHeld() bool {
	return c != nil && (c.Unknown != "" || c.WaitsFor != "" && (c.Time == nil || c.WaitMS >= heldAfter.Milliseconds()))
}

// Sentence says how far the cut is, and what it waits for.
func (c *Cut) Sentence() string {
	text := "it is consistent, and its rows reflect no record yet"
	switch {
	case c.Unknown != "":
		return "it is consistent, and its cut is not known: " + c.Unknown
	case c.Remedy != "":
		return "it is consistent, and its rows wait for " + c.WaitsFor + ". " + c.Remedy
	case c.Time != nil:
		text = "it is consistent, and its rows reflect the records up to " + *c.Time
	}
	if c.WaitsFor == "" {
		return text
	}
	text += fmt.Sprintf("; %s of newer records wait for %s", time.Duration(c.WaitMS)*time.Millisecond, c.WaitsFor)
	if c.Why != "" {
		text += ": " + c.Why
	}
	return text
}
