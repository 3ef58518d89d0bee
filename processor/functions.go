package processor

import (
	"context"

	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/sheet"
)

// Functions calls the user functions that jobs' sources name.
type Functions interface {
	// Call returns a function's results for records. It is safe for concurrent use. An error about one particular record is
	// a sheet.Fault.
	Call(ctx context.Context, p *plan.Process, records *sheet.Sheet) (*sheet.Answer, error)
}

// SheetFields returns the fields of a function's arguments, and of its output.
func SheetFields(p *plan.Process) (takes, gives []sheet.Field) {
	for _, t := range p.Takes {
		takes = append(takes, sheet.Field{Name: t.Name, Type: sheetTypes[t.Type]})
	}
	for _, g := range p.Gives {
		gives = append(gives, sheet.Field{Name: g.Name, Type: sheetTypes[g.Type]})
	}
	return takes, gives
}

var sheetTypes = [...]sheet.Type{plan.Text: sheet.Text, plan.Integer: sheet.Int, plan.Float: sheet.Float, plan.Boolean: sheet.Bool}
