package sqljob

import (
	"cmp"
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/sql"
)

// This file follows join.ttl in a view with a primary key. Its rows are global, so retention can't drop them. Its joins stay regular, and
// the job gets a ttl whose effects sinks don't see. All records of a row are within join.ttl of its first one, so expiry changes no row
// earlier than that before its first record expires. From then on the row is frozen.

// storedTTLs is how many times join.ttl a record is stored: to find partners, for those that come late, and for the frozen rows.
const storedTTLs = 3

// needsFreezing reports whether the view has join.ttl, and keeps the last row of each key for all time.
func (s *script) needsFreezing() bool {
	ttl, _ := joinTTLOf(s.view.Options)
	return ttl > 0 && s.keepsLastRows()
}

// withinTTL returns the condition that the records of a pair are near enough, or nil if a side has no time. A file may lack timestamps.
func (j *join) withinTTL() sql.Expr {
	a, b := j.sides[0].in.firstTime(j), j.sides[1].in.firstTime(j)
	if a == nil || b == nil {
		return nil
	}
	return sql.Fill(j, "coalesce(abs(unix_millis($1) - unix_millis($2)) <= $3, true)", a, b, sql.Whole(j, j.ttl))
}

// firstTime returns the time by which the first record in each of the source's rows expires, or nil.
func (s *source) firstTime(at sql.Node) sql.Expr {
	if s.before == nil {
		if s.keepTimestampOrder(at); s.table || s.arrival == byArrival {
			return nil
		}
		return cmp.Or(s.computedTime, s.find(sql.Name{Written: s.time})).at(at)
	}
	if s.before.join == nil {
		return nil
	}
	e, err := s.before.handOn(s.before.join.sides[0].in.firstTime(at), "")
	if e == nil || err != nil {
		return nil
	}
	return s.copyOf(columnOf(e), at).at(at)
}

// mayChange reports whether an expression over the source's rows has a column that a left join fills in later.
func (s *source) mayChange(e sql.Expr) bool {
	return s.before != nil && s.before.join != nil && sql.FirstPart(e, func(e sql.Expr) bool {
		c := columnOf(e)
		if c == nil || c.source != nil || (c.fork != nil && c.fork != s) {
			return false
		}
		j, of := s.before.join, c.original().of
		return j.lacks(of) || (j.sideOf(of) == 0 && j.sides[0].in.mayChange(of))
	}) != nil
}

// checkFreezing rejects a job in which a record could delete a row, since sinks get no deletes, or change one long after its time.
func (s *script) checkFreezing(set *sql.Literal) error {
	last := s.stages[len(s.stages)-1]
	if optionAt(s.view.Options, "retention") != nil {
		return sql.Errorf(set, sql.WrongValue, "only one of them", "a view with a primary key has both retention and %s", joinTTLOption)
	}
	if last.ranking == nil {
		return cannotFreeze(last)
	}
	if last.in.before == nil {
		return noRegularJoin(set)
	}
	in, deciding := last.in, append([]sql.Expr{last.where}, last.groups...)
	for in.before != nil {
		j := in.before.join
		if j == nil || !j.mayFreeze() || in.before.windows != nil || in.before.exploded {
			return cannotFreeze(in.before)
		}
		if j.typ == "full" {
			return checkFullJoin(in.before, last, deciding)
		}
		if e, ok := lists.Find(deciding, in.mayChange); ok {
			return sql.Errorf(e, sql.Unsupported, "a key and conditions of the preserved side"+orTTL,
				"%s is not supported here: a match in the LEFT JOIN could delete a row, and sinks get no deletes", joinTTLOption)
		}
		in, deciding = j.sides[0].in, []sql.Expr{j.sides[0].where}
		if j.typ == "inner" {
			deciding = slices.Concat(deciding, j.sides[0].key, []sql.Expr{j.on})
		}
	}
	return nil
}

// checkFullJoin is checkFreezing for a FULL JOIN. It must be the only join, since its rows lack a side by whose time another could go.
func checkFullJoin(s, last *stage, deciding []sql.Expr) error {
	if s != last.in.before || s.join.fed() {
		return cannotFreeze(s)
	}
	if e, ok := lists.Find(deciding, s.join.readsOneSide); ok {
		return sql.Errorf(e, sql.Unsupported, "a key and conditions of the columns in USING, or of COALESCE of both sides' join keys"+orTTL,
			"%s is not supported here: a match in the FULL JOIN could delete a row, and sinks get no deletes", joinTTLOption)
	}
	return nil
}

// readsOneSide reports whether an expression over a full join's rows reads more than the join's key, which alone stays as it is in a match.
func (j *join) readsOneSide(e sql.Expr) bool {
	ofSides := sql.Rewrite(e, func(e sql.Expr) sql.Expr {
		if c := columnOf(e); c != nil {
			return c.original().of
		}
		return nil
	})
	rest := sql.Rewrite(ofSides, func(e sql.Expr) sql.Expr {
		if j.isSharedKey(e) {
			return sql.True(e)
		}
		return nil
	})
	return sql.FirstPart(rest, func(e sql.Expr) bool { return columnOf(e) != nil }) != nil
}

// isSharedKey reports whether an expression takes a column of the join's key from whichever side a row has.
func (j *join) isSharedKey(e sql.Expr) bool {
	call, ok := e.(*sql.Call)
	if !ok || call.Name != "coalesce" || len(call.Args) != 2 {
		return false
	}
	has := func(s *side, i int) bool { return sql.IndexOf(call.Args, s.orNull(s.key[i], call.Pos, false)) >= 0 }
	for i := range j.sides[0].key {
		if has(j.sides[0], i) && has(j.sides[1], i) {
			return true
		}
	}
	return false
}

// cannotFreeze rejects a stage, and names the nearest form that works.
func cannotFreeze(s *stage) error {
	what, nearest := "these rows", "a source of events, followed by JOIN or LEFT JOIN with others"
	switch j := s.join; {
	case j == nil:
	case j.sides[0].in.table || j.sides[1].in.table:
		what, nearest = "a join with a table", "FOR SYSTEM_TIME AS OF in a view without a primary key"
	case j.typ == "full":
		what, nearest = "this FULL JOIN", "one FULL JOIN of two sources; or LEFT JOIN; or a view without a primary key"
	}
	return sql.Errorf(s, sql.Unsupported, nearest+orTTL, "%s is not supported for %s in a view with a primary key", joinTTLOption, what)
}

// mayFreeze is false of a table, whose changes would reach a row in one region just before it is frozen, and in another just after.
func (j *join) mayFreeze() bool {
	return j.expires && j.sides[1].readsTopic() && (j.typ == "inner" || j.typ == "left" || j.typ == "full")
}

// freeze gives the view the options of the job file.
func (s *script) freeze(set *sql.Literal, ttl int64) error {
	s.view.Options = withDefault(s.view.Options, set, "ttl", strict.FormatDuration(storedTTLs*ttl))
	s.view.Options = withDefault(s.view.Options, set, "freeze", strict.FormatDuration(ttl))
	return s.checkFreezing(set)
}
