package draft

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/times"
)

const second, minute, hour, day = 1000, 60_000, 3_600_000, 86_400_000

// Options are what a user says about a job. What is empty is found in the sample, except for Name and Topic.
type Options struct {
	Name, Topic              string
	Time, Unit, Layout, Zone string
	Key                      []string
	Schema, Message          string // as the job names them
	Framed                   bool   // records name their schemas, although the job has one
	SQL                      bool   // the job is written in SQL, and not in YAML
}

// Job is a draft.
type Job struct {
	Text  []byte
	Notes []string // what a user should check
}

// Draft returns a job that counts the sample's records, or that keeps the table whose changes they are.
func (s *Sample) Draft(o Options) (*Job, error) {
	switch {
	case s.records == 0 && s.problem != nil:
		return nil, fmt.Errorf("no record of the sample is valid %s: %w; use --format to choose another format", s.Format, s.problem)
	case s.records == 0 && s.Cut:
		return nil, fmt.Errorf("the first %d MiB of the sample contain no complete record: check --format, or use a sample with smaller records", MaxBytes>>20)
	case s.records == 0:
		return nil, errors.New("the sample has no records")
	}
	if c, ok := s.changes(); ok {
		return c.draft(o)
	}
	clock, err := s.eventTime(o)
	if err != nil {
		return nil, err
	}
	if s.csv != nil && clock.lacksHeader() {
		return nil, fmt.Errorf("the sample has no header line (its first line contains the time %s): add a line with the column names", scalar(clock.name()))
	}
	c, err := s.choose(clock, o.Key)
	if err != nil {
		return nil, err
	}
	w := &writer{Sample: s, Options: o}
	if o.SQL {
		w.eventsInSQL(clock, c)
	} else {
		w.head()
		w.format(clock)
		w.time(clock)
		w.key(c)
		w.tail(c, clock.known())
	}
	w.noteDoubts(clock, c)
	if s.unreadable > 0 {
		w.note("%d of %d records can't be read, and will be invalid: %v", s.unreadable, s.unreadable+s.records, s.problem)
	}
	return &Job{[]byte(w.text.String()), append(w.notes, c.notes...)}, nil
}

// writer writes a job file from top to bottom.
type writer struct {
	*Sample
	Options
	text  strings.Builder
	notes []string
}

func (w *writer) line(format string, args ...any) { fmt.Fprintf(&w.text, format+"\n", args...) }

func (w *writer) note(format string, args ...any) {
	w.notes = append(w.notes, fmt.Sprintf(format, args...))
}

// noteDoubts notes what a user should check in a job over events.
func (w *writer) noteDoubts(r reading, c choice) {
	if w.csv != nil && w.csv.dialect.Nulls != nil {
		w.note("%s among numbers is read as null, in every column", strings.Join(lists.Map(w.csv.dialect.Nulls, scalar), ", "))
	}
	switch {
	case r.local() && w.Zone == "":
		w.note("the times in %s have no offset, and are read as UTC: if they are local, change zone in the job", scalar(r.name()))
	case !r.local() && w.Zone != "":
		w.note("--time-zone is not needed: the times in %s are the same everywhere", scalar(r.name()))
	}
	if missing := slices.Index(r.times, noTime); missing >= 0 {
		w.note("%d of %d records have no such time in %s, and will be invalid: the first has %.60s", w.records-r.count, w.records,
			scalar(r.name()), r.values[missing].AppendJSON(nil))
	}
	delay := "out_of_orderness"
	if w.SQL {
		delay = "the WATERMARK's interval"
	}
	if behind, bound := disorderOf(r.known()); behind > hour {
		w.note("the sample is far out of time order, so windows wait for %s: lower %s for a live topic", strict.FormatDuration(bound), delay)
	}
	for _, p := range c.key {
		if (p.absent && !w.SQL) || p.spoilt {
			w.note("some records lack %s, and will be invalid", scalar(p.name()))
		}
	}
}

// title returns the comment that begins the file.
func (w *writer) title() string {
	sample := "a sample"
	if w.Cut {
		sample = fmt.Sprintf("the first %d records of a sample", w.records)
	}
	return "A first job, from " + sample + ". `watershed job validate` checks your changes."
}

func (w *writer) head() {
	w.line("# %s", w.title())
	w.line("name: %s", scalar(w.Name))
	w.line("sources:")
	w.line("  - topic: %s", scalar(w.Topic))
}

func (w *writer) format(clock reading) {
	w.line("    format: %s", w.Format)
	if w.Schema != "" {
		w.line("    schema: %s", scalar(w.Schema))
	}
	if w.Message != "" {
		w.line("    message: %s", scalar(w.Message))
	}
	if w.Framed {
		w.line("    framing: confluent")
	}
	if w.csv == nil {
		return
	}
	if options := w.csv.options(); options != nil {
		w.line("    csv: {%s}", strings.Join(lists.Map(options, option.inYAML), ", "))
	}
	w.line("    # A topic has no header line, so it needs every column, in order. decimal(2) adds up money exactly.")
	if !w.csv.whole {
		w.line("    # Columns without a usable name of their own are missing here.")
	}
	w.line("    columns:")
	for i, name := range w.csv.columns {
		kind := "text"
		if i < len(w.fields) && (w.fields[i] != clock.field || clock.unit != "") {
			switch p := profileOf(w.fields[i]); {
			case p.floats > 0 && p.moneyPlaces() > 0:
				kind = fmt.Sprintf("decimal(%d)", p.moneyPlaces())
			case p.floats > 0:
				kind = "float"
			case p.ints > 0:
				kind = "int"
			}
		}
		w.line("      %s: %s", scalar(name), kind)
	}
}

// option is a setting of CSV. Only nulls is a list.
type option struct {
	name   string
	values []string
}

func (o option) inYAML() string {
	values := strings.Join(lists.Map(o.values, scalar), ", ")
	if o.name == "nulls" {
		values = "[" + values + "]"
	}
	return o.name + ": " + values
}

// options returns the members of a source's csv that differ from their defaults.
func (l *csvLayout) options() (members []option) {
	add := func(needed bool, name string, values ...string) {
		if needed {
			members = append(members, option{name, values})
		}
	}
	d, n := l.dialect, l.notation
	add(d.Separator != ',', "separator", string(d.Separator))
	add(d.Separator != ',' || n.decimal != '.', "decimal", string(n.decimal))
	add(n.thousands != 0, "thousands", string(n.thousands))
	add(d.Nulls != nil, "nulls", d.Nulls...)
	add(d.Encoding != "", "encoding", d.Encoding)
	add(d.Escape != 0, "escape", `\`)
	add(d.Loose, "quotes", "loose")
	return members
}

func (w *writer) time(r reading) {
	members, first := []string{"field: " + scalar(r.name())}, r.first()
	example := r.values[first]
	if example.Kind() != crdt.KindText {
		example = crdt.Text(string(example.AppendJSON(nil)))
	}
	switch {
	case r.unit != "":
		members = append(members, "unit: "+r.unit)
	case r.layout != "":
		members = append(members, "layout: "+scalar(r.layout))
	}
	w.line("")
	w.line("    # Event time: when a record happened, which decides its window.")
	switch {
	case r.local() && w.Zone != "":
		members = append(members, "zone: "+scalar(w.Zone))
	case r.local():
		members = append(members, "zone: UTC")
		w.line("    # These times have no offset. If they are local, name their zone, such as Europe/Zurich.")
	}
	if !r.local() || w.Zone == "" {
		w.line("    # %.60q is %s.", example.Text(), times.Text(r.times[first]))
	}
	w.line("    time: {%s}", strings.Join(members, ", "))
	w.disorder(r.known())
}

// disorderOf returns how far a record is behind an earlier one at most, and a bound under which none is late.
func disorderOf(times []int64) (behind, bound int64) {
	latest := times[0]
	for _, ms := range times {
		latest, behind = max(latest, ms), max(behind, latest-ms)
	}
	const most = 36_500 * day // of a duration in a job
	bound, _ = lists.Find([]int64{5 * second, 10 * second, 30 * second, minute, 5 * minute, 15 * minute, hour, 6 * hour, min(behind/day*day+day, most), most},
		func(ms int64) bool { return ms > behind || ms == most })
	return behind, bound
}

func (w *writer) disorder(times []int64) {
	behind, bound := disorderOf(times)
	w.line("    # A window waits this long for records that come out of order. Those that come later are left out.")
	if behind == 0 {
		w.line("    # The sample is in order.")
	} else {
		w.line("    # In the sample a record is up to %s behind an earlier one.", strict.FormatDuration(behind))
	}
	w.line("    out_of_orderness: %s", strict.FormatDuration(bound))
}

func (w *writer) key(c choice) {
	w.line("")
	w.line("    # Each key has a row in each window. It may be several fields, or expressions: {city: lower(city)}")
	switch {
	case c.cell:
		w.line("    # A geohash of length 5 is a cell of about 5 km.")
		w.line("    key: {cell: %s}", scalar(fmt.Sprintf("geohash(%s, %s, 5)", c.key[0].expression(), c.key[1].expression())))
		return
	case c.key == nil:
		w.line("    # No field of the sample groups its records, so each window has one row.")
	}
	for _, p := range c.key {
		w.line("    # Different values of %s in the sample: %d.", scalar(p.name()), p.distinct)
	}
	w.line("    key: [%s]", strings.Join(lists.Map(c.key, func(p profile) string { return scalar(p.name()) }), ", "))
}

func (w *writer) tail(c choice, times []int64) {
	w.line("")
	w.line("    # What a row holds. There are also min, max, first, last, distinct, quantile, topk and more.")
	w.line("    aggregates:")
	for _, a := range c.aggregates {
		w.line("      %s: %s", a.name, scalar(a.expression))
	}
	w.line("")
	w.line("# One window after the other. There are also {hopping: 1h, every: 5m}, {session: 30m} and {global: true}.")
	w.line("window: {tumbling: %s}", strict.FormatDuration(windowFor(times)))
	w.line("")
	w.line("# `watershed query %s` reads the rows. To send each window's rows to a topic in every region:", w.Name)
	w.line("# emit: {sinks: [{kafka: {topic: %s-rows}}]}", w.Name)
}

// windowFor returns the shortest usual window that gives the sample some records in each, and not too many windows.
func windowFor(times []int64) int64 {
	if lists.All(times, func(ms int64) bool { return ms%day == 0 }) {
		return day
	}
	span, windows := slices.Max(times)-slices.Min(times), int64(min(max(len(times)/5, 3), 200))
	length, _ := lists.Find([]int64{minute, 5 * minute, hour, day}, func(ms int64) bool { return span/ms < windows || ms == day })
	return length
}
