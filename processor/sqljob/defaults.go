package sqljob

import (
	"cmp"
	"slices"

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

// open returns the translation of a result. It has the first of the possibleDefaults. Only if the job's parser rejects that, or the stages
// don't suit it, is the result translated again, with the next.
func (r result) open() (*File, error) {
	f, s, err := r.translateOrFallBack()
	if s == nil || s.view == nil {
		return f, err
	}
	for others := s.otherDefaults; len(others) > 0 && (err != nil || !s.suits(f)); others = others[1:] {
		r.defaults = &others[0]
		if f, s, err = r.translateOrFallBack(); s == nil { // its context has ended
			return nil, err
		}
	}
	if err == nil && s.inherited != nil {
		if _, err = f.Plan(); err != nil {
			err = withCauses(err, s.inherited)
		}
	}
	if err != nil {
		return nil, err
	}
	return r.withKeptJoins(f, s), nil
}

// viewOption returns the text of one of the view's options, or "".
func (s *script) viewOption(path string) string {
	return textAt(s.view.Options, path)
}

// chooseDefaults gives a view that is bound its defaults, unless they are chosen already.
func (s *script) chooseDefaults() {
	if s.defaults == nil {
		// Which sinks and which key the view has depends on their forms, so these are found on a copy.
		keyed := *s
		keyed.view = new(*s.view)
		var possible []defaults
		if keyed.chooseKey() == nil { // else the script itself finds the mistake
			possible = keyed.possibleDefaults()
		}
		possible = append(possible, defaults{})
		s.defaults, s.otherDefaults = &possible[0], possible[1:]
	}
	s.setDefaults(*s.defaults)
}

// possibleDefaults returns the combinations of values that may suit the logical plan, in the order of preference.
func (s *script) possibleDefaults() (list []defaults) {
	running := s.stored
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
			rejects := corrections == "reject" && (form == "append" || slices.ContainsFunc(s.sinks, s.takesCorrections))
			switch {
			case d == defaults{}:
			case form == "upsert" && s.emitsOnClose() && s.view.Key == nil: // it asks for each row once
			case form == "upsert" && s.view.Key == nil && lacksAllForms(s.sinks, running) && !s.mayHaveKey():
			case form == "append" && corrections != "reject": // consumers could not tell versions from rows
			case (form == "upsert" || rejects) && cmp.Or(s.topicsFrom(), s.viewOption("emit.from")) == "owner": // both need every region
			case rejects && s.isUpdating():
			default:
				list = append(list, d)
			}
		}
	}
	if !s.mayTakeStateTTL() || !s.mayExpireJoins() {
		return list
	}
	expiring := make([]defaults, max(len(list), 1))
	copy(expiring, list)
	for i := range expiring {
		expiring[i].joinTTL = true
	}
	return append(expiring, list...)
}

// mayHaveKey reports whether the last stage of a view without a primary key may have a key that is among the view's columns.
func (s *script) mayHaveKey() bool {
	root := s.bound.Root
	if !logical.IsGrouped(root) {
		return false
	}
	if slices.ContainsFunc(s.sinks, func(c *sql.CreateSink) bool { return c.Key() != nil || c.Upserts() }) { // that gives the view one
		return true
	}
	if ranking, ok := logical.Maker(root).(*logical.TopN); ok && (ranking.N > 1 || ranking.Ties) { // its rows are the places of a list
		return false
	}
	return !s.isTotal() && s.rows().IsUnique(root.Columns()...)
}

// isTotal reports whether the query groups or ranks all its rows together.
func (s *script) isTotal() bool {
	switch n := logical.Maker(s.bound.Root).(type) {
	case *logical.Aggregate:
		return len(n.Keys) == 0 && s.rows().Window == nil
	case *logical.TopN:
		return len(n.Partition) == 0 && s.rows().Window == nil
	}
	return false
}

// isUpdating reports whether the query's rows change under any timing, and whatever a TTL makes of its joins and deduplications.
func (s *script) isUpdating() bool {
	root := s.bound.Root
	mayBecomeFinal := func(n logical.Node) bool {
		switch n.(type) {
		case *logical.Join:
			return s.anyViewHas(joinTTLOption) || s.anyViewHas(stateTTLOption)
		case *logical.TopN:
			return s.anyViewHas(deduplicationTTLOption) || s.anyViewHas("ttl")
		}
		return false
	}
	return !slices.ContainsFunc(logical.Nodes(root), mayBecomeFinal) && logical.ChooseTiming(root, logical.KeepAlways).Of(root).Updating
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

// takesCorrections reports whether a sink appends, and gets the default of its corrections.
func (s *script) takesCorrections(c *sql.CreateSink) bool {
	return lacksCorrections(c) && !s.stored.hasTopic(c)
}

// choosesWriter reports whether a sink says which regions write the view's topics, or needs all of them to.
func choosesWriter(c *sql.CreateSink) bool {
	return isTopic(c) && (c.Option("from").Text != "" || c.Upserts() || c.Option("corrections").Text == "reject")
}

// keepStoredForms gives the topics of a running job the forms that they have, unless they name others.
func (s *script) keepStoredForms() {
	for _, c := range s.sinks {
		if lacksForm(c) {
			s.formless = append(s.formless, c)
		}
		if kept, ok := s.stored.find(c); ok {
			setForm(c, kept.Form, kept.Corrections)
		}
	}
}

// setDefaults adds the options that the script's view and sinks leave out.
func (s *script) setDefaults(d defaults) {
	if d.joinTTL {
		s.view.Options = s.optionsWithJoinTTL()
	}
	for _, c := range s.sinks {
		kept, runs := s.stored.find(c)
		if !runs {
			setForm(c, d.form, d.corrections)
		}
		if followsJob := runs && kept.From == "" && s.stored.From == "every-region"; !isTopic(c) && !followsJob {
			setSinkOption(c, "from", d.from)
		}
	}
}

func setForm(c *sql.CreateSink, form, corrections string) {
	if lacksForm(c) {
		setSinkOption(c, "form", form)
	}
	if lacksCorrections(c) {
		setSinkOption(c, "corrections", corrections)
	}
}

// setSinkOption gives a sink an option that it lacks, unless the value is "".
func setSinkOption(c *sql.CreateSink, name, value string) {
	if value != "" && len(c.Options) > 0 && c.Option(name).Text == "" {
		literal := &sql.Literal{Pos: c.Pos, Kind: sql.String, Text: value}
		c.Options = append(slices.Clip(c.Options), sql.Option{Pos: c.Pos, Path: []string{c.Options[0].Path[0], name}, Value: literal})
	}
}

// suits reports whether the script's translation is valid, and its defaults keep no rows from a sink, as another sink's key would.
func (s *script) suits(f *File) bool {
	d := s.defaults
	if d.joinTTL && !s.suitsStateTTL() {
		return false
	}
	p, err := f.Plan()
	if err != nil || (d.form != "" && !lists.All(s.formless, func(c *sql.CreateSink) bool { return slices.Contains(s.sinks, c) })) {
		return false
	}
	return d.corrections != "reject" || s.emitsOnClose() || !p.Last().Updating
}
