package dialect

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/rewrite"
)

// This file has what looks like tuning or the details of a connection, but changes what consumers get.

// effect describes options that change rows if they have certain values.
type effect struct {
	name    *regexp.Regexp
	changes func(value string) bool
	remedy  string
}

// effects is a list in which the first entry that matches an option's name decides.
type effects []effect

func pattern(whole string) *regexp.Regexp { return regexp.MustCompile(`(?is)^(` + whole + `)$`) }

func matching(values string) func(string) bool { return pattern(values).MatchString }

func otherThan(values string) func(string) bool {
	harmless := pattern(values)
	return func(value string) bool { return !harmless.MatchString(value) }
}

func never(string) bool { return false }

var interceptors = effect{pattern(`properties\.interceptor\.classes`), otherThan(`([\w.]*(Monitoring|Tracing)\w*[, ]*)*`),
	"what they do to records in the query: no Java class is run"}

var ofSources = effects{
	interceptors,
	{pattern(`properties\.isolation\.level`), otherThan(`read_committed`), "read_committed: records of aborted transactions are never read"},
	{pattern(`properties\.(key|value)\.deserializer`), otherThan(`org\.apache\.kafka\..*|io\.confluent\..*`), "a format that reads the records: no Java class is run"},
	{pattern(`.*avro-confluent\.schema`), matching(`.*("aliases"\s*:|"default"\s*:\s*[^n\s]).*`),
		"a schema with defaults or aliases as the file of 'watershed.schema', with 'watershed.framing' = 'confluent'"},
}

var ofSinks = effects{
	interceptors,
	{pattern(`properties\.(key|value)\.serializer`), otherThan(`org\.apache\.kafka\..*|io\.confluent\..*`), "a format that writes the records: no Java class is run"},
	{pattern(`sink\.(parallelism|delivery-guarantee|semantic|transaction.*|buffer-flush\..*|max-retries)`), never, ""},
	{pattern(`sink\..*`), otherThan(`false`), "none that may change rows; remove it if it does not"},
}

var ofSettings = effects{
	{pattern(`execution\.(savepoint|state-recovery)\.path`), otherThan(``),
		"a scan.startup.mode in its place: Flink's state can't be read, so the job computes its own from the topics"},
	{pattern(`table\.exec\.sink\.nested-constraint-enforcer`), otherThan(`ignore`), "its default"},
	{pattern(`table\.exec\.sort\.default-limit`), otherThan(`-1`), "LIMIT in the query"},
	{pattern(`execution\.type`), otherThan(`streaming`), "execution.runtime-mode"},
}

// check refuses an option that changes rows. Its value may hold a secret, and is not quoted.
func (list effects) check(at sql.Node, name, value string) {
	i := slices.IndexFunc(list, func(e effect) bool { return e.name.MatchString(name) })
	if i >= 0 && list[i].changes(value) {
		refuse(at, list[i].remedy, "this value of %s is not supported", settingName.FindString(name))
	}
}

// refuseEffective checks the options that nothing has taken. Of several with one name the last counts.
func (o *options) refuseEffective(list effects) {
	seen := map[string]bool{}
	for _, option := range slices.Backward(o.left) {
		if name := nameOf(option); !seen[name] {
			seen[name] = true
			list.check(option, name, option.Value.Text)
		}
	}
}

// addHint keeps a hint's options for the table before it. Most other hints only choose among plans with the same rows.
func (s *script) addHint(h sql.Hint) {
	s.hints[h.After] = append(s.hints[h.After], h.Options...)
	switch {
	case h.Options != nil:
	case strings.Contains(h.Text, "early_fire"):
		s.note(h, "ignored: the hint EARLY_FIRE. A row without a partner waits for the watermark")
	case strings.Contains(h.Text, "state_ttl"):
		s.hintsTTL = true
		s.note(h, "replaced: the hint STATE_TTL %s", keptState)
	default:
		s.note(h, "ignored: a hint")
	}
}

// ofClient matches the options that choose neither records nor how they are read.
var ofClient = pattern(`properties\..*|scan\.(parallelism|startup\.mode|watermark\..*)`)

// checkHints refuses options that would not reach a connector: those after an alias, a view, or a table that the script inserts into.
func (r *result) checkHints(f *sql.From) {
	if misplaced := r.hints[f.As.Pos]; f.As.Text != "" && misplaced != nil {
		refuse(misplaced[0], "it right after the table's name", "the hint OPTIONS stands after an alias")
	}
	if o := r.lookUp(f.Name); o == nil || o.table == nil || o.isResult() {
		r.optionsOf(new(sql.Connected), r.hints[f.Name.Pos]...).finish(ofClient)
	}
}

// SkipOrder leaves out an ORDER BY without LIMIT, unless consumers would see it. RisingWave's only lays out a view's storage, and
// Flink drops that of a subquery.
func (r *result) SkipOrder(sc *rewrite.Scope, q *sql.Select, out rewrite.Rows) {
	by := q.OrderBy[0].Expr
	sorts := slices.ContainsFunc(r.of.inserts, func(in *sql.Insert) bool { return in.Select.Pos == q.Pos }) ||
		slices.ContainsFunc(r.all, func(o *object) bool { return o.view != nil && o.view.Select == q })
	if r.isFlink() && sorts && r.showsOrder(sc) && !r.isArrivalOrder(sc, q, out) {
		refuse(by, "no ORDER BY, if consumers don't need the order; for the latest row of each key, ROW_NUMBER() OVER (PARTITION BY key ORDER BY ts DESC)",
			"ORDER BY without LIMIT is not supported: %s would get its rows in another order", r.of.written)
	}
	r.note(by, "ignored: ORDER BY without LIMIT. Rows are ordered when they are read")
}

// showsOrder reports whether the result's sink depends on the order of the scope's rows. A table does only if they replace each other.
func (r *result) showsOrder(sc *rewrite.Scope) bool {
	return r.hasSink() && (r.sinkOptions(r.of).connector().Text != "jdbc" || (r.of.table.Key != nil && !sc.Grouped))
}

// isArrivalOrder reports whether a query is ordered by PROCTIME() alone, which changes nothing.
func (r *result) isArrivalOrder(sc *rewrite.Scope, q *sql.Select, out rewrite.Rows) bool {
	by := q.OrderBy[0].Expr
	selected := sc.Scope(&rewrite.Relation{Columns: out.Columns})
	selected.Outer = sc
	return len(q.OrderBy) == 1 && (sql.IsCall(by, "proctime") || isArrival(selected.ColumnOf(by)))
}

// onClose returns the place of the EMIT ON WINDOW CLOSE that the result or one of its sinks has, or zero. The planner checks it.
func (r *result) onClose() (at sql.Pos) {
	if r.of.view != nil {
		at = r.of.view.OnClose
	}
	for _, t := range r.sinkTables() {
		at = cmp.Or(at, t.OnClose)
	}
	return at
}

// checkForcedAppends refuses a table of RisingWave that would keep deleted rows, or without a key each version of a row.
func (r *result) checkForcedAppends(to *object) {
	deletes := slices.ContainsFunc(r.sources, func(s *source) bool { return s.changes != "" })
	updates := r.groups || slices.ContainsFunc(r.sources, (*source).dropsRepeats)
	if to.forced != nil && (deletes || (updates && to.table.Key == nil)) {
		refuse(to.forced, "no such option, for the current rows; or a sink to a topic, which gets each version",
			"force_append_only into a table is not supported for rows that change")
	}
}
