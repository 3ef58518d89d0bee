package sql

import (
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
)

// Inline returns what a call of a function with a Body computes. The arguments and the result are cast to their declared types. The
// body is from another text, so its parts get the place of the call.
func (f *CreateFunction) Inline(call *Call) (Expr, error) {
	names := lists.Map(f.Takes, func(def ColumnDef) string { return def.Name.Text })
	if len(call.Args) != len(f.Takes) || call.Distinct || call.Filter != nil || call.OrderBy != nil || call.Over != nil {
		return nil, Errorf(call, UnknownFunction, call.Name+"("+strings.Join(names, ", ")+")", "function %s does not exist for these arguments", call.Name)
	}
	return catch(func() Expr {
		body := Rewrite(Fill(call, printer{}.expr(f.Body)), func(e Expr) Expr {
			switch e := e.(type) {
			case *Column:
				i := slices.Index(names, e.Path[0].Text)
				if i < 0 {
					panic(NoColumn(call, Dotted(e.Path), names, "a parameter of "+call.Name))
				}
				var value Expr = &Cast{Pos: call.Args[i].Place(), X: call.Args[i], To: f.Takes[i].Type}
				for _, member := range e.Path[1:] {
					value = MemberOf(value, member)
				}
				return value
			case *Subquery, *Param:
				refuse(call, "a subquery or a numbered parameter in the body of "+call.Name, "an expression of its named parameters")
			}
			return nil
		})
		return &Cast{Pos: call.Pos, X: body, To: f.Returns}
	})
}
