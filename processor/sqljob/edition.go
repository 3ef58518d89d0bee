package sqljob

import (
	"cmp"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/edition"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/sql"
)

// This file gives a view and its sinks the defaults of an edition, as if their author had written them. The job's parser can't do that for SQL: a flat
// sink needs the view's columns, and may need other stages.

// editionDefaults are values for the options that a view and its sinks leave out. An empty one is not set.
type editionDefaults struct {
	form, corrections string // of Kafka sinks
	from              string // of the others
	joinTTL           bool   // it is the view's state TTL
	sorted            bool   // joins sort although that shows in the rows; see openSorted
}

// open returns the translation, with the first defaults of the job's edition that suit it.
func (r result) open() (*File, error) {
	plain, s, err := r.openWithDefaults()
	if s == nil || s.view == nil {
		return plain, err
	}
	for _, r.defaults = range s.defaultsIn(r.editionOf(s)) {
		if f, tried, err := r.openWithDefaults(); err == nil && tried.suits(r.defaults, f) {
			return r.withKeptJoins(f, tried), nil
		}
	}
	if err != nil {
		return nil, err
	}
	r.defaults = editionDefaults{}
	return r.withKeptJoins(plain, s), nil
}

// editionOf returns the edition that a script's view names, or else the result's.
func (r result) editionOf(s *script) edition.Edition {
	if s.view == nil {
		return r.edition
	}
	return edition.Edition(cmp.Or(s.viewOption("edition"), string(r.edition)))
}

// viewOption returns the text of one of the view's options, or "".
func (s *script) viewOption(path string) string {
	return cmp.Or(optionAt(s.view.Options, path), new(sql.Literal)).Text
}

// defaultsIn returns the combinations of an edition's values that are worth a translation, in the order of preference.
func (s *script) defaultsIn(e edition.Edition) (list []editionDefaults) {
	values := func(o edition.Option, needed bool) []string {
		if !needed || e.Values(o) == nil {
			return []string{""}
		}
		return e.Values(o)
	}
	global := s.viewOption("scope") != "region"
	mixed := slices.ContainsFunc(s.sinks, isTopic) && !lists.All(s.sinks, isTopic)
	from := values(edition.TargetFrom, global && mixed && s.viewOption("emit.from") == "")[0]
	for _, form := range values(edition.KafkaForm, global && slices.ContainsFunc(s.sinks, lacksForm)) {
		for _, corrections := range values(edition.KafkaCorrections, form == "append" || slices.ContainsFunc(s.sinks, lacksCorrections)) {
			d := editionDefaults{form: form, corrections: corrections, from: from}
			switch {
			case d == editionDefaults{}:
			case form == "upsert" && s.emitsOnClose() && s.view.Key == nil: // it asks for each row once
			case form == "append" && corrections != "reject": // consumers could not tell versions from rows
			default:
				list = append(list, d)
			}
		}
	}
	if !e.ExpiresJoins() || !s.mayTakeStateTTL() {
		return list
	}
	expiring := make([]editionDefaults, max(len(list), 1))
	copy(expiring, list)
	for i := range expiring {
		expiring[i].joinTTL = true
	}
	return append(expiring, list...)
}

func isTopic(c *sql.CreateSink) bool { return optionAt(c.Options, "kafka.topic") != nil }

// lacksForm leaves out a sink with a key, which means something else in each form, and Protobuf, which has only one.
func lacksForm(c *sql.CreateSink) bool {
	return isTopic(c) && c.Option("form").Text == "" && c.Key() == nil && c.Option("format").Text != "protobuf"
}

func lacksCorrections(c *sql.CreateSink) bool {
	return isTopic(c) && c.Option("form").Text == "append" && c.Option("corrections").Text == ""
}

// setDefaults adds the options that the script's view and sinks leave out.
func (s *script) setDefaults(d editionDefaults) {
	if d.joinTTL {
		ttl := optionAt(s.view.Options, stateTTLOption)
		s.view.Options = append(slices.Clip(s.view.Options), sql.Option{Pos: ttl.Pos, Path: strings.Split(joinTTLOption, "."), Value: ttl})
	}
	for _, c := range s.sinks {
		set := func(o edition.Option, value string) {
			if value != "" && len(c.Options) > 0 && o.Kafka == isTopic(c) && c.Option(o.Name).Text == "" {
				literal := &sql.Literal{Pos: c.Pos, Kind: sql.String, Text: value}
				c.Options = append(slices.Clip(c.Options), sql.Option{Pos: c.Pos, Path: []string{c.Options[0].Path[0], o.Name}, Value: literal})
			}
		}
		if lacksForm(c) {
			set(edition.KafkaForm, d.form)
			s.formless = append(s.formless, c)
		}
		if lacksCorrections(c) {
			set(edition.KafkaCorrections, d.corrections)
		}
		set(edition.TargetFrom, d.from)
	}
}

// suits reports whether the script's translation is valid, and its defaults keep no rows from a sink, as another sink's key would.
func (s *script) suits(d editionDefaults, f *File) bool {
	if d.joinTTL && !s.suitsStateTTL() {
		return false
	}
	p, err := f.Plan()
	if err != nil || (d.form != "" && !lists.All(s.formless, func(c *sql.CreateSink) bool { return slices.Contains(s.sinks, c) })) {
		return false
	}
	return d.corrections != "reject" || s.emitsOnClose() || p.Last().SentOnce(p.Emit.Partial && !p.DeliveryOf(sinks.KafkaKind).Waits)
}

// inEdition returns the result with the edition that its job has in the deployment. The nodes are asked only if that matters.
func (d Deployment) inEdition(r result) (_ result, err error) {
	if p := r.planWithDefaults(); p != nil && d.Edition != nil {
		r.edition, err = d.Edition(p)
	}
	return r, err
}

// planWithDefaults returns the plan in the newest edition, or nil if that sets no option.
func (r result) planWithDefaults() *plan.Plan {
	r.edition = edition.Newest
	f, err := r.open()
	if err != nil || !f.hasDefaults {
		return nil
	}
	p, _ := f.Plan() // it suits them
	return p
}
