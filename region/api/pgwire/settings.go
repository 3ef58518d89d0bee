package pgwire

import (
	"context"
	"fmt"
	"iter"
	"maps"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/zone"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/query"
)

// serverVersion is the PostgreSQL that clients take the node for. They choose their catalog queries by it.
const serverVersion = "15.0"

// maxSetting bounds the value of a setting.
const maxSetting = 256

// regionSetting names the region whose rows a client wants of regional jobs. A node has only its own, so it takes no other value.
const regionSetting = "region"

// setting is something that SHOW knows.
type setting struct {
	name, value string
	reported    bool // clients are told its value unasked
	// same matches what SET may give for a setting that can't change. It is nil for one that can.
	same *regexp.Regexp
}

func either(forms string) *regexp.Regexp { return regexp.MustCompile(`(?i)^(` + forms + `)$`) }

// known has the settings that clients read or set. Of those that can change, only statement_timeout, TimeZone, onlyInstants,
// regionSetting and those of ddl.go have an effect.
var known = []setting{
	{acceptMissingHistory, "off", false, nil},
	{"application_name", "", true, nil},
	{"bytea_output", "hex", false, nil},
	{"client_encoding", "UTF8", true, either("utf-?8|unicode")},
	{"client_min_messages", "notice", false, nil},
	{"DateStyle", "ISO, MDY", true, either("iso(, *(mdy|dmy|ymd))?")},
	{"default_table_access_method", "heap", false, either("heap")},
	{"default_transaction_isolation", "read committed", false, either("read (un)?committed")},
	{readOnlyByDefault, "on", true, either("on|off|true|false")},
	{"extra_float_digits", "1", false, nil},
	{"idle_in_transaction_session_timeout", "0", false, nil},
	{"in_hot_standby", "off", true, either("off")},
	{"integer_datetimes", "on", true, either("on")},
	{"IntervalStyle", "postgres", true, nil},
	{"is_superuser", "off", true, either("off")},
	{"jit", "off", false, nil},
	{keepState, "off", false, nil},
	{forceSwitch, "off", false, nil},
	{"lock_timeout", "0", false, nil},
	{"max_identifier_length", "255", false, either("255")},
	{"max_index_keys", "32", false, either("32")},
	{"only_own_columns", "on", false, either("on|true")},
	{onlyInstants, "off", false, nil},
	{regionSetting, "", false, nil},
	{"search_path", "public", false, nil},
	{"server_encoding", "UTF8", true, either("utf8")},
	{"server_version", serverVersion, true, either(serverVersion)},
	{"server_version_num", "150000", false, either("150000")},
	{"standard_conforming_strings", "on", true, either("on|true")},
	{"statement_timeout", "0", false, nil},
	{"TimeZone", "UTC", true, nil},
	{"transaction_isolation", "read committed", false, either("read (un)?committed")},
	{readOnly, "on", false, either("on|off|true|false")},
}

func settingOf(name string) (setting, error) {
	if s, ok := lists.Find(known, func(s setting) bool { return strings.EqualFold(s.name, name) }); ok {
		return s, nil
	}
	return setting{}, errorf(unknownSetting, "one that SHOW ALL lists", "unrecognized configuration parameter %.64q", name)
}

// settings are the values of one session, by the names in known.
type settings struct {
	region           string // of the node
	now, first, told map[string]string
	before           map[string]string // at BEGIN; nil outside a transaction
	hidden           map[string]string // the values that SET LOCAL has replaced
	location         *time.Location    // that zone returned last
	writable         bool              // the node allows DDL, so a session can choose whether it only reads
}

// startOption matches a setting in the startup parameter `options`.
var startOption = regexp.MustCompile(`(?:-c\s*|--)(\w+)=(\S*)`)

// newSettings takes the settings of a startup message. It ignores those that can't be set, and a time zone outside `options`: drivers
// send their machine's zone and encoding unasked, and follow what they are told.
//
// It fails if the client wants another region, with the code at which drivers go on to their next host.
func newSettings(given map[string]string, region string, writable bool) (*settings, error) {
	s := &settings{region: region, now: map[string]string{}, told: map[string]string{}, hidden: map[string]string{}, location: time.UTC}
	for _, k := range known {
		s.now[k.name] = k.value
	}
	s.writable = writable
	if writable {
		s.now[readOnlyByDefault], s.now[readOnly] = "off", "off"
	}
	wanted := startOption.FindAllStringSubmatch(given["options"], -1)
	for name, value := range given {
		if !strings.EqualFold(name, "TimeZone") {
			wanted = append(wanted, []string{"", name, value})
		}
	}
	for _, m := range wanted {
		if name, value := m[1], m[2]; s.assign(name, value) != nil && strings.EqualFold(name, regionSetting) {
			return nil, s.otherRegion(cannotConnectNow, value)
		}
	}
	s.first = maps.Clone(s.now)
	return s, nil
}

func (s *settings) otherRegion(code sql.Code, wanted string) error {
	return errorf(code, "", "this node is in the region %s, not in %.64q: connect to a node there", s.region, wanted)
}

// setConfig runs set_config.
func (s *settings) setConfig(name, value string, local bool) (string, error) {
	k, err := settingOf(name)
	if err == nil {
		_, err = s.run(&sql.Set{Name: name, Values: []string{value}, Local: local})
	}
	return s.now[k.name], err
}

// zone returns the session's time zone.
func (s *settings) zone() *time.Location {
	if name := s.now["TimeZone"]; name != s.location.String() {
		s.location, _ = zone.Load(name) // assign has checked it
	}
	return s.location
}

// wholeHours matches a zone that is given by its distance from UTC. A bare number counts eastward, and other forms westward.
var wholeHours = regexp.MustCompile(`(?i)^(utc|gmt)?([+-]?\d\d?)(:00)?$`)

// zoneNamed returns the name that internal/zone has for a zone, and reports whether it has one.
func zoneNamed(name string) (string, bool) {
	if m := wholeHours.FindStringSubmatch(name); m != nil {
		west, _ := strconv.Atoi(m[2])
		if name == m[2] {
			west = -west
		}
		name = fmt.Sprintf("Etc/GMT%+d", west)
	}
	if utc.MatchString(name) {
		return "UTC", true
	}
	return lists.Find(zone.Names(), func(known string) bool { return strings.EqualFold(known, name) })
}

var utc = either(`(etc/)?(utc|gmt(\+0)?)|local`)

func (s *settings) reset() {
	maps.Copy(s.now, s.first)
	clear(s.hidden)
}

func (s *settings) begin() {
	if s.before == nil {
		s.before = maps.Clone(s.now)
	}
}

// end undoes what a transaction has set for itself, or all that it has set if it is rolled back.
func (s *settings) end(committed bool) {
	maps.Copy(s.now, s.hidden)
	if !committed {
		maps.Copy(s.now, s.before)
	}
	clear(s.hidden)
	s.before = nil
}

// run runs SET or RESET.
func (s *settings) run(set *sql.Set) (tag string, err error) {
	if k, err := settingOf(set.Name); err == nil {
		if _, again := s.hidden[k.name]; !set.Local {
			delete(s.hidden, k.name)
		} else if !again {
			s.hidden[k.name] = s.now[k.name]
		}
	}
	if set.Reset {
		return "RESET", s.set(set.Name, nil)
	}
	return "SET", s.set(set.Name, set.Values)
}

func (s *settings) set(name string, values []string) error {
	switch {
	case name == "": // the modes of transactions
		return nil
	case name == "all":
		s.reset()
		return nil
	case len(values) > 0:
		return s.assign(name, strings.Join(values, ", "))
	}
	k, err := settingOf(name)
	if err == nil {
		s.now[k.name] = s.first[k.name]
	}
	return err
}

var booleans = map[string]string{"on": "on", "true": "on", "1": "on", "off": "off", "false": "off", "0": "off"}

func (s *settings) assign(name, value string) error {
	k, err := settingOf(name)
	switch _, isTime := parseTimeout(value); {
	case err != nil:
		return err
	case k.name == acceptMissingHistory || k.name == keepState || k.name == forceSwitch || (s.writable && (k.name == readOnlyByDefault || k.name == readOnly)):
		if value = booleans[strings.ToLower(value)]; value == "" {
			return errorf(sql.WrongValue, "on or off", "parameter %q requires a Boolean value", k.name)
		}
	case k.same != nil && k.same.MatchString(value):
		return nil
	case k.name == "TimeZone":
		known, ok := zoneNamed(value)
		if !ok {
			return errorf(sql.WrongValue, "a name such as 'Europe/Zurich'", "unknown time zone %.64q", value)
		}
		value = known
	case k.name == regionSetting && value != "" && value != s.region:
		return s.otherRegion(wrongState, value)
	case k.name == onlyInstants:
		value = strings.ToLower(value)
		if value != "on" && value != "off" {
			return errorf(sql.WrongValue, "on or off", "invalid value for parameter %q: %.64q", k.name, value)
		}
	case k.same != nil:
		return errorf(sql.Unsupported, "", "%s is always %s", k.name, k.value)
	case len(value) > maxSetting || k.name == "statement_timeout" && !isTime:
		return errorf(sql.WrongValue, "", "invalid value for parameter %q: %.64q", k.name, value)
	}
	s.now[k.name] = strings.Clone(value)
	return nil
}

// timeout returns the statement timeout, or 0 for none.
func (s *settings) timeout() time.Duration {
	d, _ := parseTimeout(s.now["statement_timeout"])
	return d
}

var units = strings.NewReplacer(" ", "", "min", "m")

// parseTimeout reads a number of milliseconds, or a number with a unit.
func parseTimeout(value string) (time.Duration, bool) {
	if strings.Trim(value, "0123456789") == "" {
		value += "ms"
	}
	d, err := time.ParseDuration(units.Replace(value))
	return d, err == nil && d >= 0
}

// news yields the reported settings whose values the client has not been told.
func (s *settings) news() iter.Seq2[string, string] {
	return func(yield func(string, string) bool) {
		for _, k := range known {
			if told, ok := s.told[k.name]; k.reported && (!ok || told != s.now[k.name]) {
				s.told[k.name] = s.now[k.name]
				if !yield(k.name, s.now[k.name]) {
					return
				}
			}
		}
	}
}

// planShow plans SHOW of a setting, or of all.
func (s *settings) planShow(name string) (*plan, error) {
	shown, columns := known, []query.Column{{Name: "name", Type: text}, {Name: "setting", Type: text}}
	if name != "all" {
		k, err := settingOf(name)
		if err != nil {
			return nil, err
		}
		shown, columns = []setting{k}, []query.Column{{Name: k.name, Type: text}}
	}
	return &plan{tag: "SHOW", columns: columns, rows: func(context.Context, []crdt.Value) rows {
		return func(yield func([]crdt.Value, error) bool) {
			for _, k := range shown {
				row := []crdt.Value{crdt.Text(k.name), crdt.Text(s.now[k.name])}
				if !yield(row[len(row)-len(columns):], nil) {
					return
				}
			}
		}
	}}, nil
}
