package fieldstats

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/input"
	"github.com/watershed-db/watershed/processor/outcome"
	"github.com/watershed-db/watershed/processor/plan"
)

// Suspicion is what looks wrong in the records of a source together, though each of them was taken.
type Suspicion struct {
	What string // the same for all sources of an input
	Hint string // continues What; it may quote a record
	// Proved says that it holds whatever other records there are. Otherwise it counts only if all sources of the input have it.
	Proved bool
}

// Suspicions returns all that the Stats has.
func (s *Stats) Suspicions() (all []Suspicion) {
	if unit := s.WrongUnit(); unit != "" {
		all = append(all, Suspicion{What: s.input.Topic + ": " + unit, Proved: true})
	}
	if i := slices.IndexFunc(s.Mixed, func(m Mixed) bool { return m.Numbers && m.Texts }); i >= 0 {
		all = append(all, Suspicion{s.MixedWarning(), fmt.Sprintf(": %q", strict.Shorten(s.Mixed[i].Text)), true})
	}
	return append(all, s.Absent()...)
}

var coarser = map[string]string{"ms": "seconds", "us": "milliseconds", "ns": "microseconds"}

// WrongUnit asks about the unit of event times if it looks wrong, and otherwise returns "".
func (s *Stats) WrongUnit() string {
	t := s.input.Time
	if coarser[t.Unit] == "" || s.timed == 0 || s.in1970 < s.timed {
		return ""
	}
	return fmt.Sprintf("all event times lie in 1970: is %s in %s? The unit is %s", s.input.Fields[t.Field].Name, coarser[t.Unit], t.Unit)
}

// MixedWarning returns what to say if one of Mixed has both numbers and texts.
func (s *Stats) MixedWarning() string {
	return fmt.Sprintf("a min or max of %s compares numbers with texts, which come behind all numbers", s.input.Topic)
}

// Readable reports whether a record had any field. If not, none could be read, which says nothing about fields.
func (s *Stats) Readable() bool { return slices.Contains(s.Fields, true) }

// Absent tells of the fields that no record has.
func (s *Stats) Absent() (all []Suspicion) {
	if !s.Readable() {
		return nil
	}
	for i, f := range s.input.Fields {
		if s.Fields[i] || (f.Item && s.timed == 0) { // elements are read after the time
			continue
		}
		absent := Suspicion{What: fmt.Sprintf("no record of %s has the field %s", s.input.Topic, f.Name), Hint: s.sample.hint(f.Name)}
		if !slices.Contains(all, absent) { // a field may be read plainly and from its digits
			all = append(all, absent)
		}
	}
	return all
}

// Misspelled returns a field that no record has, and a member of the records that resembles it and that the job does not read. It
// returns nothing if there is no such pair: a field may be optional.
func (s *Stats) Misspelled() (field, meant string) {
	if s.sample == nil || !s.Readable() {
		return "", ""
	}
	unread := lists.Filter(s.sample.value, func(name string) bool {
		return !slices.ContainsFunc(s.input.Fields, func(f plan.Field) bool { return isWithin(name, f.Name) || isWithin(f.Name, name) })
	})
	for i, f := range s.input.Fields {
		if s.Fields[i] || (f.Item && s.timed == 0) {
			continue
		}
		if name, ok := lists.Find(unread, func(name string) bool { return resembles(name, f.Name) }); ok {
			return f.Name, name
		}
	}
	return "", ""
}

// isWithin reports whether a path is that of another member, or of a part of it.
func isWithin(path, member string) bool { return strings.HasPrefix(path+".", member+".") }

// resembles reports whether a member is a field with a typing error, in another case, or inside an object.
func resembles(member, field string) bool {
	plain := strings.NewReplacer("_", "", "-", "")
	return strict.IsTypo(plain.Replace(member), plain.Replace(field)) || strings.HasSuffix(member, "."+field)
}

// sample is the names in a record of JSON. It never changes.
type sample struct{ value, key []string }

// Bounds of a sample.
const maxSampleBytes, maxSampleNames, maxSampleDepth = 1 << 20, 500, 8

// Sample shows the Stats the record that it has taken last. It keeps the names in the first one, if a field is absent so far, and
// looks for new names when a field disappears.
func (s *Stats) Sample(r *log.Record) {
	if s.drift.curious || (s.sample == nil && s.absent > 0) {
		s.readNames(r)
	}
}

func (s *Stats) readNames(r *log.Record) {
	if r.Value == nil || len(r.Key)+len(r.Value) > maxSampleBytes {
		return
	}
	names := appendNames(nil, "", r.Value)
	var ofRow []string
	for i, name := range names {
		inRow := !plan.HasImages(s.input.Envelope)
		if !inRow {
			names[i], inRow = strings.CutPrefix(strings.TrimPrefix(name, input.Payload+"."), string(plan.After)+".")
		}
		if inRow {
			ofRow = append(ofRow, names[i])
		}
	}
	s.drift.learn(ofRow)
	if s.sample == nil && s.absent > 0 {
		s.sample = &sample{names, appendNames(nil, "", r.Key)}
	}
}

// appendNames appends the members of a JSON object, nested ones by their paths.
func appendNames(names []string, prefix string, object []byte) []string {
	var members map[string]json.RawMessage
	if strings.Count(prefix, ".") >= maxSampleDepth || json.Unmarshal(object, &members) != nil {
		return names
	}
	for _, name := range lists.SortedKeys(members) {
		if path := prefix + name; len(names) < maxSampleNames && len(path) <= outcome.MaxReason {
			names = appendNames(append(names, path), path+".", members[name])
		}
	}
	return names
}

// hint says what may be meant by a field that is absent. s may be nil.
func (s *sample) hint(field string) string {
	if s == nil {
		return ""
	}
	if i := slices.IndexFunc(s.value, func(name string) bool { return strings.HasSuffix(name, "."+field) }); i >= 0 {
		return fmt.Sprintf(" (did you mean %q?)", s.value[i])
	}
	if slices.Contains(s.key, field) {
		return " (it is in the record's key, whose fields only a table of upserts reads)"
	}
	return strict.DidYouMean(field, s.value)
}
