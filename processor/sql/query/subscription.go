package query

import (
	"context"
	"hash/maphash"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/logical"
	"github.com/watershed-db/watershed/proto/subscriber"
)

// A subscription is a query of one relation, whose scan never ends. Each changed row passes WHERE and the select list by itself.

// Changes is a relation as a subscriber sees it.
type Changes struct {
	Columns []Column
	Key     int // the number of its first columns that identify a row
	// Follow tells f of all rows, and then of their changes, until it fails.
	Follow func(ctx context.Context, f Following) error
}

// Following is what a subscription asks of a relation.
type Following struct {
	Bounds []Bound // as in a Scan
	Notice func(text string)
	Region string
	Memory subscriber.Memory // may be nil
	// Judge is a subscriber.Judge.
	Judge func(row []crdt.Value) (sum uint64, wanted bool, err error)
	// Upsert gives the subscriber the row that was judged last.
	Upsert func() error
	// Delete takes a row from it, of which only the key counts.
	Delete func(row []crdt.Value) error
	// Synced says that it has all rows.
	Synced func() error
	// Interrupted says that the relation has to be read again.
	Interrupted func(why error)
}

// The values of a subscription's first column.
const (
	OpUpsert   = "upsert"
	OpDelete   = "delete"
	OpProgress = "progress"
)

// Subscription is a checked SUBSCRIBE. It is safe for concurrent use.
type Subscription struct {
	Columns []Column // _op, and then those of the query
	Params  []sqltype.Type
	Parts   int // as a Query's

	query    *Query
	name     string // of its relation in the query
	relation Relation
	keys     []int // for each column of the query: which of the key it is, or -1
	snapshot bool
}

const rowByRow = "SELECT columns FROM one view WHERE a condition; for anything else, subscribe to a materialized view of the query"

// PrepareSubscription is Prepare for a SUBSCRIBE.
func PrepareSubscription(ctx context.Context, source Source, s *sql.Subscribe, params []sqltype.Type) (*Subscription, error) {
	sel := s.Select
	if !readsRowByRow(sel) {
		return nil, sql.Errorf(sel, sql.Unsupported, rowByRow, "SUBSCRIBE can't follow this query")
	}
	all, err := Prepare(ctx, source, &sql.Select{Pos: sel.Pos, Items: []sql.Item{{Expr: &sql.Star{Pos: sel.Pos}}}, From: sel.From}, nil)
	if err != nil {
		return nil, err
	}
	sub := &Subscription{snapshot: s.Snapshot}
	for name, r := range all.relations {
		sub.name, sub.relation = name, r
	}
	changes := sub.relation.Changes
	if changes == nil {
		return nil, sql.Errorf(sel.From.Name, noRows, "a materialized view or a job", "%s can't be subscribed to", sel.From.Name.Text)
	}
	sub.relation.Columns, sub.relation.Own, sub.relation.Key, sub.relation.Edges = changes.Columns, nil, nil, 0
	q := newQuery(source, sel, params)
	q.relations[sub.name] = sub.relation
	if err := q.describe(ctx); err != nil {
		return nil, err
	}
	if q.mixes {
		return nil, sql.Errorf(sel, sql.Unsupported, rowByRow, "SUBSCRIBE can't follow aggregates, OVER or functions that return several rows")
	}
	sub.query, sub.Params, sub.keys = q, q.Params, keysOf(q.plan, changes.Key)
	sub.Parts = q.Parts
	sub.Columns = append([]Column{{"_op", textType}}, q.Columns...)
	for i, c := range changes.Columns[:changes.Key] {
		if !slices.Contains(sub.keys, i) {
			key := lists.Map(changes.Columns[:changes.Key], func(c Column) string { return c.Name })
			return nil, sql.Errorf(sel, sql.WrongReference, "all columns of the key: "+strings.Join(key, ", "), "the select list lacks %s, by which a subscriber tells rows apart", c.Name)
		}
	}
	return sub, nil
}

// readsRowByRow reports whether a query has only a select list, one relation and WHERE.
func readsRowByRow(s *sql.Select) bool {
	if s.With != nil || s.Distinct || s.DistinctOn != nil || s.GroupBy != nil || s.Having != nil || s.OrderBy != nil || s.Limited() {
		return false
	}
	f := s.From
	if f == nil || f.Query != nil || f.Join != nil || f.Window != nil || f.Call != nil || f.Columns != nil {
		return false
	}
	return len(sql.UsesOf(s).Relations) == 1
}

// keysOf returns for each column of a plan which one of the key it is, or -1. The key has the first columns of its only relation.
func keysOf(plan logical.Node, key int) []int {
	c, _ := clausesOf(plan)
	return lists.Map(c.items, func(item logical.Item) int { return slices.Index(c.from.Columns()[:key], logical.ColumnOf(item.Expr)) })
}

// Run calls out with each row, until that or the subscription fails, or ctx ends. Rows of OpProgress are among them, whether the statement
// asks for them or not. out may keep a row. memory may be nil.
func (s *Subscription) Run(ctx context.Context, session Session, args []crdt.Value, memory subscriber.Memory, out func([]crdt.Value) error) error {
	r := &subscribing{Subscription: s, out: out, silent: !s.snapshot, seed: maphash.MakeSeed()}
	relation := s.relation
	relation.Scan = func(ctx context.Context, scan Scan) error {
		return relation.Changes.Follow(ctx, Following{
			Bounds: scan.Bounds, Notice: scan.Notice, Region: scan.Region, Memory: memory,
			Judge:  func(row []crdt.Value) (uint64, bool, error) { return r.judge(scan, row) },
			Upsert: r.upsert, Delete: r.delete, Synced: r.synced,
			Interrupted: func(why error) {
				if session.Notice != nil {
					session.Notice("the subscription was interrupted, and will send what it has missed: " + why.Error())
				}
			},
		})
	}
	q := *s.query
	q.relations = map[string]Relation{s.name: relation}
	err := q.run(ctx, session, args, func(row []crdt.Value) error {
		r.judged = r.blank(OpUpsert)
		copy(r.judged[1:], row)
		return nil
	})
	if err == nil { // no row can ever pass WHERE
		err = r.synced()
	}
	if err != nil {
		return err
	}
	<-ctx.Done()
	return ctx.Err()
}

// subscribing is one run of a subscription.
type subscribing struct {
	*Subscription
	out    func([]crdt.Value) error
	silent bool         // the rows are those of a snapshot that is not wanted. They are read all the same, to know what can be deleted
	judged []crdt.Value // nil if it has not passed WHERE
	seed   maphash.Seed
	id     []byte
}

func (r *subscribing) blank(op string) []crdt.Value {
	row := make([]crdt.Value, len(r.Columns))
	row[0] = crdt.Text(op)
	return row
}

func (r *subscribing) judge(scan Scan, row []crdt.Value) (sum uint64, wanted bool, _ error) {
	r.judged = nil
	if err := scan.Row(row); err != nil || r.judged == nil {
		return 0, false, err
	}
	r.id = appendID(r.id[:0], r.judged)
	return maphash.Bytes(r.seed, r.id), true, nil
}

func (r *subscribing) upsert() error {
	if r.silent {
		return nil
	}
	return r.out(r.judged)
}

func (r *subscribing) delete(of []crdt.Value) error {
	if r.silent {
		return nil
	}
	row := r.blank(OpDelete)
	for i, key := range r.keys {
		if key >= 0 {
			row[1+i] = of[key]
		}
	}
	return r.out(row)
}

func (r *subscribing) synced() error {
	r.silent = false
	return r.out(r.blank(OpProgress))
}
