package sqljob

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/dialect"
	"github.com/watershed-db/watershed/processor/sql/logical"
)

// This file lets the state of regular joins expire while their rows stay in sinks. Such a join is planned as an interval join, so
// retention drops its records together with its rows, and neither a batch nor a repair retracts what retention has dropped.
// freeze.go has the plan for views with a primary key.

// Only SQL has these options.
const (
	joinTTLOption = "join.ttl"
	// stateTTLOption is the default of joinTTLOption. It is for a view whose author can't tell whether that suits it.
	stateTTLOption = "state_ttl"
)

const orTTL = "; or ttl, which also deletes expired rows from sinks"

// joinTTLOf returns how far apart the records of a regular join may be, in milliseconds, or 0 for any distance.
func joinTTLOf(options []sql.Option) (int64, error) {
	set := optionAt(options, joinTTLOption)
	if set == nil || set.Text == "forever" {
		return 0, nil
	}
	ms, err := strict.ParseDuration(set.Text)
	switch {
	case err != nil || ms < 1000:
		return 0, sql.Errorf(set, sql.WrongValue, "a duration of at least 1s, such as '36h'; or 'forever'", "%s is %q", joinTTLOption, strict.Shorten(set.Text))
	case optionAt(options, "ttl") != nil:
		return 0, sql.Errorf(set, sql.WrongValue, "only one of them", "the view has both ttl and %s", joinTTLOption)
	}
	return ms, nil
}

// boundByTTL bounds a join that has a ttl and no bounds of its own, and returns its conditions. Sides without times are rejected later.
func (j *join) boundByTTL(on []sql.Expr) []sql.Expr {
	switch {
	case j.ttl == 0 || j.interval:
	case j.freezes:
		near := j.withinTTL()
		j.expires = near != nil
		return append(on, sql.Conjuncts(near)...)
	default:
		j.interval, j.expires = true, true
		j.low, j.high = -j.ttl, j.ttl
	}
	return on
}

func noRegularJoin(at sql.Node) error {
	return sql.Errorf(at, sql.WrongValue, "retention, for windows and for other joins", "%s would free nothing: the view has no regular join", joinTTLOption)
}

func (s *stage) expiresByTTL() bool { return s.join != nil && s.join.expires }

func (s *stage) hasWindows() bool { return s.windows != nil }

// followJoinTTL checks the planned stages, and sets the options by which the ttl frees state, and makes no record late that may match.
func (s *script) followJoinTTL() error {
	if err := s.followJoinTTLsBelow(); err != nil {
		return err
	}
	ttl, err := joinTTLOf(s.view.Options)
	if ttl == 0 {
		return err
	}
	set := optionAt(s.view.Options, joinTTLOption)
	if s.freezes {
		return s.freeze(set, ttl)
	}
	if err := s.checkJoinTTL(set); err != nil || slices.ContainsFunc(s.stages, (*stage).hasWindows) { // windows decide both
		return err
	}
	mayBeLate := s.timeByArrival(nil, set)
	lateness, _ := strict.ParseDuration(s.viewOption("allowed_lateness")) // the job's parser reports a mistake
	s.view.Options = withDefault(s.view.Options, set, "retention", strict.FormatDuration(max(ttl, lateness)))
	if retention, err := strict.ParseDuration(s.viewOption("retention")); err == nil {
		ttl = min(ttl, retention)
	}
	if mayBeLate {
		s.view.Options = withDefault(s.view.Options, set, "allowed_lateness", strict.FormatDuration(ttl))
	}
	return nil
}

// followJoinTTLsBelow times the records of the views below the result as their own jobs do.
func (s *script) followJoinTTLsBelow() error {
	for _, v := range s.below {
		switch ttl, _ := joinTTLOf(v.Options); {
		case ttl == 0 || s.hasWindows(v):
		case v.Key != nil:
			return sql.Errorf(s.view.Name, sql.Unsupported, "a source over the sink of "+v.Name.Written,
				"only sinks have the frozen rows of a view with a primary key: %s", causeOf(v, joinTTLOption))
		default:
			s.timeByArrival(v, s.view.Name)
		}
	}
	return nil
}

// timeByArrival gives processing time to the sources of a view that have no event time, if only the ttl goes by their times. It reports
// whether others remain, whose records may be late. v is nil for the result.
func (s *script) timeByArrival(v *sql.CreateView, at sql.Node) (mayBeLate bool) {
	onlyByTTL := !slices.ContainsFunc(s.stagesKeptBy(v), func(s *stage) bool { return s.over != nil || (s.join != nil && !s.join.expires) })
	for _, e := range s.events() {
		switch {
		case e.keeper != v:
		case onlyByTTL && e.time == recordTime && e.arrival == arrivalByDefault && !e.delayed:
			e.setArrival(at, byArrival)
		default:
			mayBeLate = true
		}
	}
	return mayBeLate
}

// checkJoinTTL rejects a job that would keep its records anyway. A stage for all time is derived from all of them.
func (s *script) checkJoinTTL(set *sql.Literal) error {
	global := globalStages(s.stages)
	keeper, keeps := lists.Find(s.stages, func(s *stage) bool {
		return (global[s] && s.combines() && s.union == nil) || (s.readsTopic() && s.in.table) || (s.grouped && s.windows == nil)
	})
	switch {
	case !keeps && !slices.ContainsFunc(s.stages, (*stage).expiresByTTL):
		return noRegularJoin(set)
	case !keeps:
		return nil
	case keeper.join != nil || keeper.readsTopic():
		return sql.Errorf(keeper, sql.Unsupported, "FOR SYSTEM_TIME AS OF, which joins each event once"+orTTL, "%s is not supported with the current rows of a table", joinTTLOption)
	}
	return sql.Errorf(keeper, sql.Unsupported, "windows; or a second job that reads the joined rows from a topic"+orTTL,
		"%s is not supported with these rows, which depend on the records of all time", joinTTLOption)
}

// mayTakeStateTTL reports whether the view leaves joinTTLOption to its default.
func (s *script) mayTakeStateTTL() bool {
	return s.viewOption(stateTTLOption) != "" && s.viewOption(joinTTLOption) == ""
}

// optionsWithJoinTTL returns the view's options, with its state TTL as joinTTLOption.
func (s *script) optionsWithJoinTTL() []sql.Option {
	ttl := optionAt(s.view.Options, stateTTLOption)
	return append(slices.Clip(s.view.Options), sql.Option{Pos: ttl.Pos, Path: strings.Split(joinTTLOption, "."), Value: ttl})
}

// mayExpireJoins reports whether the logical plan has a join, and nothing that rules joinTTLOption out for its default.
func (s *script) mayExpireJoins() bool {
	joins, keeps := false, false
	for _, n := range logical.Nodes(s.bound.Root) {
		switch n.(type) {
		case *logical.Join:
			joins = true
		case *logical.Aggregate, *logical.Over:
			keeps = true
		}
	}
	mayFreeze := s.view.Key != nil || slices.ContainsFunc(s.sinks, func(c *sql.CreateSink) bool { return c.Key() != nil })
	return joins && (mayFreeze || !keeps)
}

// suitsStateTTL reports whether the ttl changes only which records match. Other interval joins than inner ones would hold rows back until it has
// passed, and windows and intervals have their own rules for late records.
func (s *script) suitsStateTTL() bool {
	return s.freezes || lists.All(s.stages, func(s *stage) bool {
		return !s.hasWindows() && s.over == nil && (s.join == nil || s.join.lookup || (s.join.expires && s.join.typ == "inner"))
	})
}

// stateTTLNote returns the line of the report for a view whose state TTL has become joinTTLOption.
func (s *script) stateTTLNote() dialect.Note {
	set := optionAt(s.view.Options, stateTTLOption)
	return dialect.Note{Pos: set.Pos, Text: fmt.Sprintf("replaced: the state TTL in %s by %s. Records match if their times are at most %s apart, and expired rows stay in sinks",
		s.result, joinTTLOption, set.Text)}
}

// withKeptJoins adds a line to a file's report for each join that ignores the state TTL.
func (r result) withKeptJoins(f *File, s *script) *File {
	kept := lists.Filter(s.stages, func(s *stage) bool { return s.join != nil && s.join.global() && s.windows == nil })
	if len(kept) == 0 || !s.mayTakeStateTTL() {
		return f
	}
	if p, err := f.Plan(); err != nil || p.TTL > 0 || p.ExpiresByClock() {
		return f
	}
	text := fmt.Sprintf("ignored: the state TTL in this join, so %s keeps its state forever. %s", s.result, r.whyKept(*s.defaults))
	for _, own := range kept {
		f.report = append(f.report, dialect.Note{Pos: own.join.Pos, Text: text})
	}
	return f
}

// whyKept says why the state TTL has not become joinTTLOption, and names the nearest form that works.
func (r result) whyKept(d defaults) string {
	d.joinTTL = true
	r.defaults = &d
	f, _, err := r.translateOrFallBack()
	if err == nil {
		_, err = f.Plan()
	}
	if err == nil {
		return "SET 'watershed.join.ttl' frees it, but rows without a partner, windows and OVER may then wait until the TTL has passed"
	}
	if mistakes, _ := errors.AsType[strict.ErrorList](err); len(mistakes) > 0 && mistakes[0].Expected != "" {
		return fmt.Sprintf("In line %d, %s; use %s", mistakes[0].Line, mistakes[0].What, mistakes[0].Expected)
	}
	return "SET 'watershed.ttl' frees it, but also deletes expired rows from sinks"
}
