package sqljob

import (
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/logical"
)

// This file gives a view and its sinks their defaults, as if their author had written them. The job's parser can't do that for SQL: a flat
// sink needs the view's columns, and may need other stages.

// defaults are values for the options that a view and its sinks leave out. An empty one is not set.
type defaults struct {
	form, corrections string // of Kafka sinks
	from              string // of the others
	joinTTL           bool   // it is the view's state TTL
}

// open returns the translation, with the first defaults that suit it.
func (r result) open() (*File, error) {
	for _, r.defaults = range r.possibleDefaults() {
		if f, tried, err := r.openWithDefaults(); err == nil && tried.suits(r.defaults, f) {
			return r.withKeptJoins(f, tried), nil
		}
	}
	r.defaults = defaults{}
	plain, s, err := r.openWithDefaults()
	if s == nil || s.view == nil {
		return plain, err
	}
	if err == nil && s.inherited != nil {
		_, err = plain.Plan()
	}
	if err != nil && s.inherited != nil && plain != nil {
		err = withCauses(err, s.inherited)
	}
	if err != nil {
		return nil, err
	}
	return r.withKeptJoins(plain, s), nil
}

// viewOption returns the text of one of the view's options, or "".
func (s *script) viewOption(path string) string {
	return textAt(s.view.Options, path)
}

// possibleDefaults returns those of the result's view. It is nil for a pipe, and for a text with a mistake, which its translation reports.
func (r result) possibleDefaults() []defaults {
	s, _, err := r.read()
	if err != nil || s.view == nil || (s.sinks == nil && !s.mayTakeStateTTL()) || s.bind() != nil || s.chooseKey() != nil {
		return nil
	}
	return s.possibleDefaults(r.stored)
}

// possibleDefaults returns the combinations of values that are worth a translation, in the order of preference.
func (s *script) possibleDefaults(running storedSinks) (list []defaults) {
	values := func(needed bool, preferred ...string) []string {
		if !needed {
			return []string{""}
		}
		return preferred
	}
	global := s.viewOption("scope") != "region"
	mixed := slices.ContainsFunc(s.sinks, isTopic) && !lists.All(s.sinks, isTopic)
	from := values(global && mixed && s.viewOption("emit.from") == "", "owner")[0]
	forms := []string{"upsert", "append", sinks.RowsForm}
	if running.fromOwner() && slices.ContainsFunc(s.sinks, running.hasTopic) && !slices.ContainsFunc(s.sinks, choosesWriter) && s.viewOption("emit.from") == "" {
		forms = []string{sinks.RowsForm} // a job's topics have one writer
	}
	for _, form := range values(global && slices.ContainsFunc(s.sinks, lacksForm), forms...) {
		for _, corrections := range values(form == "append" || slices.ContainsFunc(s.sinks, lacksCorrections), "reject", "append") {
			d := defaults{form: form, corrections: corrections, from: from}
			switch {
			case d == defaults{}:
			case form == "upsert" && s.emitsOnClose() && s.view.Key == nil: // it asks for each row once
			case form == "upsert" && s.view.Key == nil && !logical.IsGrouped(s.bound.Root) && lacksAllForms(s.sinks, running): // no key names its rows
			case form == "append" && corrections != "reject": // consumers could not tell versions from rows
			default:
				list = append(list, d)
			}
		}
	}
	if !s.mayTakeStateTTL() {
		return list
	}
	expiring := make([]defaults, max(len(list), 1))
	copy(expiring, list)
	for i := range expiring {
		expiring[i].joinTTL = true
	}
	return append(expiring, list...)
}

func isTopic(c *sql.CreateSink) bool { return optionAt(c.Options, "kafka.topic") != nil }

// lacksForm leaves out Protobuf, which has only one. A sink's key makes it upsert only if that key names the rows as they are; see suits.
func lacksForm(c *sql.CreateSink) bool {
	return isTopic(c) && c.Option("form").Text == "" && c.Option("format").Text != "protobuf"
}

// lacksAllForms reports whether each sink without a form takes the default, and not that of a running job's sink.
func lacksAllForms(all []*sql.CreateSink, running storedSinks) bool {
	return !slices.ContainsFunc(all, func(c *sql.CreateSink) bool { return lacksForm(c) && running.hasTopic(c) })
}

func lacksCorrections(c *sql.CreateSink) bool {
	return isTopic(c) && c.Option("form").Text == "append" && c.Option("corrections").Text == ""
}

// choosesWriter reports whether a sink says which regions write the view's topics, or needs all of them to.
func choosesWriter(c *sql.CreateSink) bool {
	return isTopic(c) && (c.Option("from").Text != "" || c.Upserts() || c.Option("corrections").Text == "reject")
}

// setDefaults adds the options that the script's view and sinks leave out. The sinks of a running job keep those that they have.
func (s *script) setDefaults(d defaults, running storedSinks) {
	if d.joinTTL {
		ttl := optionAt(s.view.Options, stateTTLOption)
		s.view.Options = append(slices.Clip(s.view.Options), sql.Option{Pos: ttl.Pos, Path: strings.Split(joinTTLOption, "."), Value: ttl})
	}
	for _, c := range s.sinks {
		set := func(name, value string) {
			if value != "" && len(c.Options) > 0 && c.Option(name).Text == "" {
				literal := &sql.Literal{Pos: c.Pos, Kind: sql.String, Text: value}
				c.Options = append(slices.Clip(c.Options), sql.Option{Pos: c.Pos, Path: []string{c.Options[0].Path[0], name}, Value: literal})
			}
		}
		own := d
		if kept, ok := running.find(c); ok {
			own.form, own.corrections = kept.Form, kept.Corrections
			if kept.From == "" && running.From == "every-region" {
				own.from = ""
			}
		}
		if lacksForm(c) {
			set("form", own.form)
			s.formless = append(s.formless, c)
		}
		if lacksCorrections(c) {
			set("corrections", own.corrections)
		}
		if !isTopic(c) {
			set("from", own.from)
		}
	}
}

// suits reports whether the script's translation is valid, and its defaults keep no rows from a sink, as another sink's key would.
func (s *script) suits(d defaults, f *File) bool {
	if d.joinTTL && !s.suitsStateTTL() {
		return false
	}
	p, err := f.Plan()
	if err != nil || (d.form != "" && !lists.All(s.formless, func(c *sql.CreateSink) bool { return slices.Contains(s.sinks, c) })) {
		return false
	}
	return d.corrections != "reject" || s.emitsOnClose() || p.Last().SentOnce(p.Emit.Partial && !p.DeliveryOf(sinks.KafkaKind).Waits)
}
