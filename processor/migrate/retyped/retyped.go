// Package retyped gives the jobs of earlier releases the types that those did not store. They noted which columns are JSON, but not which
// parts of arrays and rows are, and so a job's SQL has to be translated again. The package is pure.
package retyped

import (
	"context"

	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/sqljob"
)

// Columns returns the types of a running job's columns, by name. The file of a later release says them itself.
func Columns(ctx context.Context, running *plan.Plan) map[string]sqltype.Type {
	if !running.Types.Partial {
		return running.Types.Rows
	}
	f, err := sqljob.Retranslate(ctx, running)
	switch {
	case err != nil:
		return running.Types.Rows
	case f == nil: // without its SQL, the earlier release wrote all JSON as texts
		return nil
	}
	p, err := f.Plan()
	if err != nil {
		return running.Types.Rows
	}
	return p.Types.Rows
}
