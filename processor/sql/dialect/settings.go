package dialect

import (
	"regexp"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/internal/zone"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/meaning"
)

// settings is what a script's SET statements say.
type settings struct {
	pipeline string       // the name for a bare SELECT
	batch    bool         // Flink would read all records first, so none is late
	own      []sql.Option // of Watershed, for each result
	begun    bool         // a result has come
}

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
	value := strings.Join(st.Values, "")
	only, isFixed := fixed[st.Name]
	switch own, isOwn := strings.CutPrefix(st.Name, ownPrefix); {
	case st.Name == "table.local-time-zone" || st.Name == "timezone" || (st.Reset && st.Name == ""):
		s.setZone(st, value)
	case isOwn && !st.Reset:
		s.own = override(s.own, ownOption(st, own, value))
	case isFixed && !st.Reset && !strings.EqualFold(value, only):
		refuse(st, "its default", "this value of %s is not supported", st.Name)
	case st.Name == "execution.runtime-mode" && strings.EqualFold(value, "batch"):
		s.batch = true
		s.note(st, "replaced: the batch mode by a job that runs on, and for which no record is late")
	case st.Name == "table.exec.state.ttl":
		s.note(st, "ignored: SET %s. State is kept; SET 'watershed.ttl' = '7d' lets events expire by their time", st.Name)
	case st.Name == "pipeline.name":
		s.pipeline = value
		s.note(st, "ignored: SET pipeline.name only names a bare SELECT. Other jobs have the names of their sinks")
	default:
		s.note(st, "ignored: SET %s", settingName.FindString(st.Name))
	}
}

// settingName matches as much of a setting as is surely no part of its value.
var settingName = regexp.MustCompile(`^[\w.-]{0,100}`)

func (s *script) setZone(at sql.Node, name string) {
	if slices.Contains([]string{"utc", "gmt", "etc/utc", "default"}, strings.ToLower(name)) {
		name = ""
	}
	if s.isFlink() {
		name = meaning.ZoneName(name)
	}
	switch {
	case name != "" && !zone.Known(name):
		refuse(at, "a name such as Europe/Zurich", "unknown time zone %q", strict.Shorten(name))
	case s.begun && name != s.Zone:
		refuse(at, "it before the first result, or a second script", "the time zone changes within the script")
	}
	s.Zone = name
}
