package dialect

import (
	"regexp"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/internal/zone"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/transpile"
)

// settings is what a script's SET statements say.
type settings struct {
	pipeline   string       // the name for a bare SELECT
	batch      bool         // Flink would read all records first, so none is late
	own        []sql.Option // of Watershed, in the order of the script. An empty value ends one
	session    []*sql.Set   // those of the engine, in the order of the script
	lastResult int          // the character at which the latest result begins; 0 before the first
}

func (s *settings) begun() bool { return s.lastResult > 0 }

// ownPrefix stands before an option of Watershed's SQL in a script.
const ownPrefix = "watershed."

// fixed has the settings that change rows, each with the one value that is translated.
var fixed = map[string]string{
	"table.exec.legacy-cast-behaviour":     "disabled",
	"table.exec.sink.not-null-enforcer":    "error",
	"table.exec.sink.type-length-enforcer": "ignore",
	"table.sql-dialect":                    "default",
	"table.column-expansion-strategy":      "",
}

func (s *script) set(st *sql.Set) {
	if s.setInSession(st) {
		return
	}
	value := strings.Join(st.Values, "")
	only, isFixed := fixed[st.Name]
	switch own, isOwn := strings.CutPrefix(st.Name, ownPrefix); {
	case st.Reset && (st.Name == "" || st.Name == "all"):
		s.setZone(st, "")
		for _, o := range s.ownAt(st) {
			s.setOwn(option(st, nameOf(o), ""))
		}
	case st.Name == "table.local-time-zone" || st.Name == "timezone":
		s.setZone(st, value)
	case isOwn:
		s.setOwn(ownOption(st, own, value))
	case isFixed && !st.Reset && !strings.EqualFold(value, only):
		refuse(st, "its default", "this value of %s is not supported", st.Name)
	case st.Name == "execution.runtime-mode":
		s.setBatch(st, strings.EqualFold(value, "batch"))
	case st.Name == "table.exec.state.ttl":
		s.note(st, "ignored: SET %s. State is kept; SET 'watershed.ttl' = '7d' lets events expire by their time", st.Name)
	case st.Name == "pipeline.name":
		s.pipeline = value
		s.note(st, "ignored: SET pipeline.name only names a bare SELECT. Other jobs have the names of their sinks")
	default:
		s.note(st, "ignored: SET %s", settingName.FindString(st.Name))
	}
}

func (s *script) setBatch(at sql.Node, batch bool) {
	switch {
	case s.begun() && batch != s.batch:
		refuse(at, "it before the first result, or a second script", "the runtime mode changes within the script")
	case batch:
		s.note(at, "replaced: the batch mode by a job that runs on, and for which no record is late")
	default:
		s.note(at, "ignored: SET execution.runtime-mode")
	}
	s.batch = batch
}

// setOwn sets one of Watershed's options for the results after it. Where jobs run is said once for all, so that none is forgotten.
func (s *script) setOwn(o sql.Option) {
	before := s.ownAt(o)
	if after := override(before, o); isPlacement(o) && s.begun() && len(after) > len(before) {
		refuse(o, "it before the first result, or a second script", "%s%s would not hold for the results before it", ownPrefix, nameOf(o))
	}
	s.own = append(s.own, o)
}

// ownAt returns Watershed's options that are set at a place.
func (s *script) ownAt(at sql.Node) (set []sql.Option) {
	for _, o := range s.own {
		if o.Character < at.Place().Character {
			s.Count(o, len(set))
			set = override(set, o)
		}
	}
	return set
}

// ownOf returns those that are set for a result.
func (s *script) ownOf(o *object) []sql.Option {
	if o.view != nil {
		return s.ownAt(o.view)
	}
	first, last := o.inserts[0], o.inserts[len(o.inserts)-1]
	for _, own := range s.own {
		if first.Character < own.Character && own.Character < last.Character {
			refuse(own, "it before the first of them", "this setting stands between two inserts into %s, which are one job", o.written)
		}
	}
	return s.ownAt(first)
}

// checkLastSettings refuses one of Watershed's options that no result comes after.
func (s *script) checkLastSettings() {
	for _, o := range s.own {
		if o.Character > s.lastResult && o.Value.Text != "" && !isPlacement(o) {
			refuse(o, "it before the results that it is for", "no result comes after this setting")
		}
	}
}

// settingName matches as much of a setting as is surely no part of its value.
var settingName = regexp.MustCompile(`^[\w.-]{0,100}`)

func (s *script) setZone(at sql.Node, name string) {
	if slices.Contains([]string{"utc", "gmt", "etc/utc", "default"}, strings.ToLower(name)) {
		name = ""
	}
	if s.isFlink() {
		name = transpile.ZoneName(name)
	} else if known, ok := lists.Find(zone.Names(), func(known string) bool { return strings.EqualFold(known, name) }); ok {
		name = known
	}
	switch {
	case name != "" && !zone.Known(name):
		refuse(at, "a name such as Europe/Zurich", "unknown time zone %q", strict.Shorten(name))
	case s.begun() && name != s.Zone:
		refuse(at, "it before the first result, or a second script", "the time zone changes within the script")
	}
	s.Zone = name
}
