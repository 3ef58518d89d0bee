package meaning

import (
	"fmt"

	"github.com/watershed-db/watershed/processor/sql"
)

// Flink cuts windows by a zone's clocks, and Watershed by real time. They differ only where the clocks are changed.

// AsEnd returns the type of an instant that ends a window. If the clocks are changed just then, it shows as the time before the change.
func (t Type) AsEnd() Type {
	t.ends = true
	return t
}

// OnSteadyClocks returns a condition that holds or fails. It fails for an instant whose time the session's clocks, which go back by shift
// milliseconds, have shown before; and for one within reach of any change.
func (r Rewriter) OnSteadyClocks(at sql.Expr, shift, reach int64) sql.Expr {
	w := &rewriting{Rewriter: r}
	shown := func(later int64) Typed {
		return around(w.onClocks(around(Typed{Expr: at}, instantMillis, "$1 + INTERVAL '%d ms'", later)), bigintType, "unix_millis($1)")
	}
	unsteady := fill(at, booleanType, "$1 <= $2", shown(0), shown(-shift))
	if reach > 0 {
		unsteady = fill(at, booleanType, fmt.Sprintf("$1 OR $2 - $3 <> %d", 2*reach), unsteady, shown(reach), shown(-reach))
	}
	return around(guarded(quoted(at, ""), unsteady, "Flink has other windows where the clocks are changed"), booleanType, "$1 = ''").Expr
}
