package rewrite

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"strings"

	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/transpile"
)

// Bounds of the work on one file.
const (
	MaxColumns  = 1000    // of a relation
	maxParts    = 500_000 // nodes of expressions, columns and options. A text counts as one for each partBytes
	partBytes   = 16
	partMembers = 32 // a column counts once more for this many members of its type
	maxDepth    = 100
)

// Pass is what the jobs of one file share: the meaning of expressions, a budget of work, and the names of views.
type Pass struct {
	transpile.Rewriter
	*budget
	// FullRanks are left to the planner.
	FullRanks FullRanks

	taken     map[string]bool // the names of relations
	withNames map[*sql.CreateView]sql.Name
}

// budget counts the work on a file. Views and functions can double an expression or a type in a few bytes.
type budget struct {
	ctx   context.Context
	parts int                 // translated so far
	depth int                 // of the queries and functions that are being translated
	sizes map[*sql.Select]int // the parts of translated subqueries
}

// NewPass returns the pass over a file. It stops when its context ends.
func NewPass(ctx context.Context, r transpile.Rewriter) *Pass {
	first := Pass{Rewriter: r, budget: &budget{ctx: ctx, sizes: map[*sql.Select]int{}}}
	return first.WithOwnNames(nil)
}

// WithOwnNames returns a pass with the same budget in which only some names are taken.
func (p *Pass) WithOwnNames(taken []string) *Pass {
	other := &Pass{Rewriter: p.Rewriter, budget: p.budget, FullRanks: p.FullRanks, taken: map[string]bool{}, withNames: map[*sql.CreateView]sql.Name{}}
	for _, name := range taken {
		other.taken[name] = true
	}
	return other
}

// interrupted ends a pass whose context has ended.
type interrupted struct{}

// Catch runs a function that uses the package. It returns the *sql.Error with which that panics, or the error of the pass's context.
func Catch(ctx context.Context, run func()) (err error) {
	defer func() {
		switch r := recover().(type) {
		case nil:
		case *sql.Error:
			err = r
		case unlimitedRank:
			err = r
		case interrupted:
			err = ctx.Err()
		default:
			panic(r)
		}
	}()
	run()
	return nil
}

// refuse ends the pass.
func refuse(at sql.Node, expected, format string, args ...any) {
	panic(sql.Errorf(at, sql.Unsupported, expected, format, args...))
}

// isNative reports whether the file is in Watershed's own SQL. Its relations have columns that only the planner knows, such as "$key".
func (p *Pass) isNative() bool { return p.Engine == transpile.Watershed }

// UseAsKeys notes that rows are grouped or joined by some columns.
func (p *Pass) UseAsKeys(columns ...*Column) {
	for _, c := range columns {
		p.UseAsKey(c.Type)
	}
}

// Count takes some parts from what a file may have. It also ends the translation once the caller has left.
func (p *Pass) Count(at sql.Node, parts int) {
	if p.ctx.Err() != nil {
		panic(interrupted{})
	}
	p.parts += parts
	if p.parts > maxParts {
		panic(sql.Errorf(at, sql.TooComplex, "a second file", "the translation is too large"))
	}
}

// Enter counts one more query or function within the others, until leave is called.
func (p *Pass) Enter(at sql.Node) (leave func()) {
	p.depth++
	if p.depth > maxDepth {
		panic(sql.Errorf(at, sql.TooComplex, "none that refers to itself", "more than %d queries, views or functions within each other", maxDepth))
	}
	return func() { p.depth-- }
}

var oddLetters = regexp.MustCompile(`[^a-z0-9_]+`)

// maxStem leaves room for a number in the name of a job.
const maxStem = 58

// FreeName takes a name for a relation of the translation. It also suits a job.
func (p *Pass) FreeName(at sql.Node, written string) sql.Name {
	stem := oddLetters.ReplaceAllString(strings.ToLower(written), "_")
	stem = cmp.Or(strings.Trim(stem[:min(len(stem), maxStem)], "_"), "result")
	name := stem
	for n := 2; p.taken[name]; n++ {
		name = fmt.Sprint(stem, "_", n)
	}
	p.taken[name] = true
	return sql.NameAt(at, name)
}

// measure counts the parts of a translated expression. One that stands in it twice counts twice.
func (p *Pass) measure(e sql.Expr) {
	sql.Walk(e, func(e sql.Expr) bool {
		p.Count(e, 1)
		switch e := e.(type) {
		case *sql.Literal:
			p.Count(e, len(e.Text)/partBytes)
		case *sql.Column:
			p.Count(e, (len(e.Path[0].Text)+len(e.Path[len(e.Path)-1].Text))/partBytes)
		case *sql.Cast:
			p.MeasureType(e, e.To)
		case *sql.Subquery:
			p.Count(e, p.sizes[e.Query])
		case *sql.Call:
			if e.Over != nil {
				p.measure(&sql.Call{Pos: e.Pos, Args: e.Over.PartitionBy, OrderBy: e.Over.OrderBy})
			}
		}
		return true
	})
}

// MeasureType counts the members of a type that is written out.
func (p *Pass) MeasureType(at sql.Node, t sql.Type) {
	for _, member := range t.Parts {
		p.Count(at, 1+len(member.Name.Written)/partBytes)
		p.MeasureType(at, member.Type)
	}
}
