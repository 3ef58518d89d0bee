package jobview

import (
	"fmt"
	"time"

	"github.com/watershed-db/watershed/processor/output"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// Addition is something that a job has computed only since it was changed with --keep-state.
type Addition struct {
	Topic       string           `json:"topic"`
	What        string           `json:"what"`
	Since       string           `json:"since"`
	Cutover     map[string]int64 `json:"cutover"`                // the first offset that counts, by region/topic/partition
	RowsWithout *uint64          `json:"rows_without,omitempty"` // of a table, once they are counted
}

func newAddition(a *watershedv1.Addition) Addition {
	since := time.UnixMilli(a.GetSinceMs()).Truncate(time.Second).UnixMilli()
	out := Addition{Topic: a.GetTopic(), What: a.GetWhat(), Since: output.Time(since), Cutover: map[string]int64{}, RowsWithout: a.RowsWithout}
	for _, p := range a.GetCutover() {
		out.Cutover[fmt.Sprintf("%s/%s/%d", p.GetRegion(), p.GetTopic(), p.GetPartition())] = p.GetOffset()
	}
	return out
}

// Line says it in words.
func (a Addition) Line() string {
	line := fmt.Sprintf("%s counts only the records of topic %s since %s", a.What, a.Topic, a.Since)
	switch {
	case a.RowsWithout == nil:
		return line
	case *a.RowsWithout == 0:
		return line + "; every row has been written since"
	}
	return fmt.Sprintf("%s; rows that still lack it: %d", line, *a.RowsWithout)
}
