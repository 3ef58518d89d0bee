package dialect

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/rewrite"
)

// This file has the engines' settings that change only some results. Each is followed or refused where it has an effect.

const (
	idleTimeout   = "table.exec.source.idle-timeout"
	stateTTL      = "table.exec.state.ttl"
	earlyFire     = "table.exec.emit.early-fire.enabled"
	lateFire      = "table.exec.emit.late-fire.enabled"
	allowLateness = "table.exec.emit.allow-lateness"
	searchPath    = "search_path"

	tableIdleTimeout = "scan.watermark.idle-timeout" // an option of one table
)

const keptState = "by state that is kept, so a key that was idle keeps its totals and its partners in joins. " +
	"SET 'watershed.ttl' = '7d' lets events expire by their time"

// setInSession records a setting, and reports whether nothing is left to do for it.
func (s *script) setInSession(st *sql.Set) (done bool) {
	if !s.isFlink() {
		st.Name = strings.ToLower(st.Name)
	}
	s.session = append(s.session, st)
	switch st.Name {
	case idleTimeout, earlyFire, lateFire, allowLateness:
		return true
	case miniBatch, miniBatchLatency, miniBatchSize:
		return true
	case stateTTL:
		s.note(st, "replaced: %s in aggregates and joins %s. Most joins of events are an exception, and each is reported", stateTTL, keptState)
		return true
	}
	if !st.Reset {
		ofSettings.check(st, st.Name, strings.Join(st.Values, ""))
	}
	return false
}

// settingAt returns the value that a setting has at a place, or nil if it has its default.
func (s *script) settingAt(at sql.Node, name string) *sql.Literal {
	for _, st := range slices.Backward(s.session) {
		switch {
		case st.Character > at.Place().Character:
		case st.Reset && (st.Name == name || st.Name == "" || st.Name == "all"):
			return nil
		case st.Name == name:
			return text(st, strings.Join(st.Values, ""))
		}
	}
	return nil
}

// setting is settingAt for the statement that starts the result's job.
func (r *result) setting(name string) *sql.Literal {
	if r.of.view != nil {
		return r.settingAt(r.of.view, name)
	}
	return r.settingAt(r.of.inserts[len(r.of.inserts)-1], name)
}

func isTrue(value *sql.Literal) bool { return value != nil && strings.EqualFold(value.Text, "true") }

// withIdleTimeout returns the options of a source with a watermark, with idle_after if the script sets Flink's timeout.
func (s *source) withIdleTimeout(options []sql.Option) []sql.Option {
	timeout := cmp.Or(s.idleTimeout, s.setting(idleTimeout))
	if timeout == nil || hasOption(options, "idle_after") {
		return options
	}
	ms := millisOf(timeout)
	if ms <= 0 {
		s.note(timeout, "replaced: partitions that are never idle by the default of idle_after. A record that comes after it corrects rows")
		return options
	}
	return append(options, option(timeout, "idle_after", strict.FormatDuration(ms)))
}

func hasOption(options []sql.Option, name string) bool {
	return slices.ContainsFunc(options, func(o sql.Option) bool { return nameOf(o) == name })
}

// followFiring notes whether the engine sends windows that are open, and has them count late records if Flink would fire for those.
func (r *result) followFiring(by *rewrite.Column, w sql.Window) {
	if r.batch {
		return
	}
	r.early = r.early || !r.isFlink()
	if early := r.setting(earlyFire); isTrue(early) && r.hasSink() {
		if !r.takesChanges(r.of.table) {
			refuse(early, "a sink of upserts; or no such setting", "%s makes the rows of the windows in line %d change, and %s takes each row once", earlyFire, w.Line, r.of.written)
		}
		r.early = true
		r.note(early, "replaced: firing early after a delay by sending each change of a window")
	}
	lateness := cmp.Or(r.setting(allowLateness), r.setting(stateTTL))
	if lateness == nil || !isTrue(r.setting(lateFire)) || isArrival(by) {
		return
	}
	r.set(lateness, "allowed_lateness", strict.FormatDuration(millisOf(lateness)))
}

// checkSearchPath refuses a name whose relation may depend on RisingWave's search path.
func (s *script) checkSearchPath(n sql.Name) {
	path := s.settingAt(n, searchPath)
	if path == nil || strings.Contains(n.Text, ".") {
		return
	}
	for full := range s.objects {
		schema := lastPart(strings.TrimSuffix(full, "."+n.Text))
		if lastPart(full) == n.Text && full != s.fullName(n) && strings.Contains(strings.ToLower(path.Text), strings.ToLower(schema)) {
			refuse(n, "its schema before it", "%s is not supported, and may decide what %q is", searchPath, strict.Shorten(n.Written))
		}
	}
}

var flinkDuration = regexp.MustCompile(`^\s*(-?\d{1,18})\s*(\pL*)\s*$`)

// durationUnits has Flink's names of each unit.
var durationUnits = map[time.Duration][]string{
	time.Millisecond: {"", "ms", "milli", "millis", "millisecond", "milliseconds"},
	time.Second:      {"s", "sec", "secs", "second", "seconds"},
	time.Minute:      {"m", "min", "minute", "minutes"},
	time.Hour:        {"h", "hour", "hours"},
	24 * time.Hour:   {"d", "day", "days"},
}

// maxMillis is a century, to which longer durations are cut.
const maxMillis = 36500 * day

// millisOf reads one of Flink's durations. It returns 0 for nil.
func millisOf(value *sql.Literal) int64 {
	if value == nil {
		return 0
	}
	written := strings.ToLower(value.Text)
	if found := flinkDuration.FindStringSubmatch(written); found != nil {
		n, _ := strconv.ParseInt(found[1], 10, 64) // it has at most 18 digits
		for unit, names := range durationUnits {
			if slices.Contains(names, found[2]) {
				return min(max(n, 0), maxMillis/unit.Milliseconds()) * unit.Milliseconds()
			}
		}
	}
	d, err := time.ParseDuration(strings.TrimPrefix(written, "pt")) // ISO 8601
	if err != nil {
		refuse(value, "one such as '30 s'", "%q is no duration", strict.Shorten(value.Text))
	}
	return d.Milliseconds()
}
