package view

import (
	"errors"
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/processor/decode"
	"github.com/watershed-db/watershed/processor/plan"
)

var errNoOldRow = errors.New("an update or a delete has no before, so its old row is not removed: " +
	"declare the table's primary key in the job, or give the table REPLICA IDENTITY FULL in its database")

func unknownOp(op string) error {
	return fmt.Errorf("the Debezium envelope's op is %.20q: want c, r, u, d, t or m", op)
}

// readOldRow has a side read the row that a change removes, for an input with OldRows.
func (v *View) readOldRow(s *side, value []byte) error {
	switch v.Op {
	case "u", "d":
	case "c", "r", "m":
		return ErrNoRow
	case "t":
		return ErrTruncate
	default:
		return unknownOp(v.Op)
	}
	if err := v.read(s, value); err != nil {
		return err
	}
	var missing error // a job that reads no field of the row needs none
	for i, path := range s.paths {
		if !slices.Contains(path, string(plan.Before)) {
			continue
		}
		if s.row.States[s.slots[i]] != decode.Absent {
			return nil
		}
		missing = errNoOldRow
	}
	return missing
}
