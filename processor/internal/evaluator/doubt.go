package evaluator

import (
	"fmt"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/aggregate"
	"github.com/watershed-db/watershed/internal/recordformat"
	"github.com/watershed-db/watershed/processor/decode"
	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/plan"
)

// textExtremes returns, by aggregate, what to say if a min or max of a field takes a text that spells a number. A CSV file's columns
// have a declared type or none, so nothing is said of them.
func textExtremes(in *plan.Input, ops []crdt.Op, programs []*expr.Program) []*decode.Remark {
	remarks := make([]*decode.Remark, len(ops))
	for i, op := range ops {
		if op.Spec().Takes != aggregate.Ordered || in.Format == recordformat.CSV || in.Process != nil || programs[i] == nil {
			continue
		}
		if f, ok := programs[i].Bare(); ok {
			remarks[i] = &decode.Remark{Doubt: fmt.Sprintf("%s(%s) compares texts that spell numbers as texts, so 9 comes after 10: "+
				"write %[1]s(float(%[2]s)), or %[1]s(string(%[2]s)) if that is meant", op, in.Fields[f].Name)}
		}
	}
	return remarks
}
