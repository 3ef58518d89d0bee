package jobview

import (
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/output"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// LeftOut is the latest record of a topic that a live job or pipe has left out with one outcome.
type LeftOut struct {
	Outcome string `json:"outcome"` // late, implausible or invalid
	Source  string `json:"source"`
	Offset  int64  `json:"offset"`
	Reason  string `json:"reason"`
	ReadAt  string `json:"read_at"`
}

func newLeftOut(l *watershedv1.LeftOut) LeftOut {
	return LeftOut{l.GetOutcome(), l.GetSource(), l.GetOffset(), l.GetReason(), output.Time(l.GetReadMs())}
}

// Line says which record was left out, and why.
func (l LeftOut) Line() string {
	return fmt.Sprintf("latest %s record: %s offset %d, read at %s: %s", l.Outcome, l.Source, l.Offset, l.ReadAt, l.Reason)
}

// SaysWhyInvalid reports whether a list has an invalid record.
func SaysWhyInvalid(list []LeftOut) bool {
	return slices.ContainsFunc(list, func(l LeftOut) bool { return l.Outcome == crdt.Invalid.String() })
}
