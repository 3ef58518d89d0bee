package job

import "github.com/watershed-db/watershed/internal/sinks"

// This file chooses the options that a sink leaves out.

// filesEvery is the default of a files sink's every. A shorter one makes many small files.
const filesEvery = "1m"

// withDefaults returns a sink with its defaults. It takes only values with which the sink is valid, so no default makes a file invalid.
func (p *parser) withDefaults(item sinkItem) sinkItem {
	switch {
	case item.kind.OnlyForm != "" && memberOf(item.fields.Value, "form") == nil:
		return item.with("form", item.kind.OnlyForm)
	case !p.job.hasRows():
	case item.kind.Name == sinks.KafkaKind:
		return p.withForm(item)
	case item.kind.Name == sinks.FilesKind:
		return p.withInterval(item)
	}
	return item
}

func (p *parser) withInterval(item sinkItem) sinkItem {
	if chosen := item.with("every", filesEvery); item.option("every") == "" && p.accepts(chosen) {
		return chosen
	}
	return item
}

// withForm chooses a Kafka sink's form and corrections. A regional job keeps the form rows, which its readers need.
func (p *parser) withForm(item sinkItem) sinkItem {
	if !p.accepts(item) {
		return item
	}
	if item.option("form") == "" && !p.job.Plan.Scope.Regional {
		for _, form := range []string{"upsert", "append", sinks.RowsForm} {
			formed := p.withCorrections(item.with("form", form))
			if p.accepts(formed) && (form != "append" || formed.option("corrections") == "reject") {
				return formed
			}
		}
	}
	return p.withCorrections(item)
}

func (p *parser) withCorrections(item sinkItem) sinkItem {
	if item.option("form") != "append" || item.option("corrections") != "" {
		return item
	}
	rows := p.job.Properties
	early := item.early.Given() && isTrue(item.early.Value)
	once := !early && !rows.Updating
	if p.job.terms.migrates() && p.job.Plan.Emit.Partial && !item.unreachable.Given() {
		once = once && rows.Immutable // the release that stored the job has appended the corrections of partial rows
	}
	for _, value := range []string{"reject", "append"} {
		if chosen := item.with("corrections", value); (once || value != "reject") && p.accepts(chosen) {
			return chosen
		}
	}
	return item
}

// accepts reports whether a sink is valid, and the file before it. It reports no mistake.
func (p *parser) accepts(item sinkItem) bool {
	errs, unfit, written := p.Errs, p.job.unfit, p.written
	defer func() { p.Errs, p.job.unfit, p.written = errs, unfit, written }()
	return p.parseSink(item) != nil && len(p.Errs) == 0
}
