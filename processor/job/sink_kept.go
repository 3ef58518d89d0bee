package job

import (
	"fmt"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/sourcemap"
)

// The defaults of a topic depend on the job's rows, and its consumers depend on what it has got so far. So a changed file that leaves
// the form, the corrections or the writer of a running job's topic to their defaults keeps those that the topic has.

// KeepTopics returns the plan of a changed file, with the options written out that keep the topics of the running job as they are.
func KeepTopics(filename string, changed, running *plan.Plan) (*plan.Plan, error) {
	shared := sharedTopics(changed, running)
	if len(shared) == 0 {
		return changed, nil
	}
	root := new(strict.Reader).Root(sourcemap.Strip(changed.File), MaxFileBytes, jobForm.what, jobForm.members)
	emit := memberOf(root, "emit")
	items := memberOf(emit, "sinks").Content
	var written []string
	keep := func(mapping *yaml.Node, name, was, is string) {
		if was != is && memberOf(mapping, name) == nil {
			mapping.Content = append(slices.Clip(mapping.Content), &yaml.Node{Kind: yaml.ScalarNode, Value: name}, &yaml.Node{Kind: yaml.ScalarNode, Value: was})
			written = append(written, name+" "+was)
		}
	}
	for _, i := range lists.SortedKeys(shared) {
		topic, was, is := memberOf(items[i], sinks.KafkaKind), shared[i], changed.Emit.Sinks[i]
		keep(topic, "form", formOf(was), formOf(is))
		if formOf(was) == "append" && (formOf(is) == "append" || sinkOption(topic, "form") == "append") {
			keep(topic, "corrections", correctionsOf(was), correctionsOf(is))
		}
	}
	if err := checkWriter(changed, running, emit); err != nil {
		return nil, err
	}
	if !running.Emit.FromEveryRegion(sinks.KafkaKind) && !slices.ContainsFunc(items, choosesWriter) {
		keep(emit, "from", fromOwner, writerOf(changed))
	}
	if written == nil {
		return changed, nil
	}

	file, err := sourcemap.Of(changed.File).Rewritten(root, MaxFileBytes)
	if err != nil {
		return nil, err
	}
	kept, err := loadLike(filename, file, changed)
	if err != nil {
		return nil, fmt.Errorf("the job's topics keep their %s, which does not suit this file: name another form, or another topic\n%w",
			strings.Join(written, " and "), err)
	}
	return kept, nil
}

func namesWriter(item *yaml.Node) bool {
	return memberOf(memberOf(item, sinks.KafkaKind), "from") != nil
}

// choosesWriter reports whether a sink says which regions write the job's topics, or needs all of them to.
func choosesWriter(item *yaml.Node) bool {
	topic := memberOf(item, sinks.KafkaKind)
	return namesWriter(item) || sinkOption(topic, "form") == "upsert" || sinkOption(topic, "corrections") == "reject"
}

// checkWriter fails if a new flat topic would make every region write a topic that only the owner writes. A translation of SQL has
// emit.from for the sake of such a topic, so there that is no sign of what the author wants.
func checkWriter(changed, running *plan.Plan, emit *yaml.Node) error {
	items, shared, fromSQL := memberOf(emit, "sinks").Content, sharedTopics(changed, running), changed.SourceMap() != nil
	if writerOf(running) != fromOwner || writerOf(changed) == fromOwner || slices.ContainsFunc(items, namesWriter) || (!fromSQL && memberOf(emit, "from") != nil) {
		return nil
	}
	var kept, added string
	for i, s := range changed.Emit.Sinks {
		switch t := sinks.TraitsOf(s); {
		case shared[i] != nil && choosesWriter(items[i]):
			return nil
		case shared[i] != nil:
			kept = t.Topic
		case choosesWriter(items[i]) || (fromSQL && s.Kind() == sinks.KafkaKind && t.Flat != nil):
			added = t.Topic
		}
	}
	if added == "" {
		return nil
	}
	return fmt.Errorf("only the owner region writes topic %s, and with topic %s every region would: give the new topic a job of its own, or set %s on the first",
		kept, added, changed.SourceMap().Either("from: every-region", "kafka.from = 'every-region'"))
}

// KeptTopics returns a warning for each topic that a job writes otherwise than a new job with the same file would.
func KeptTopics(kept, anew *plan.Plan) (warnings []string) {
	shared := sharedTopics(kept, anew)
	for _, i := range lists.SortedKeys(shared) {
		s := kept.Emit.Sinks[i]
		if formOf(s) != formOf(shared[i]) || correctionsOf(s) != correctionsOf(shared[i]) || writerOf(kept) != writerOf(anew) {
			warnings = append(warnings, fmt.Sprintf("topic %s has %s, where a new job would choose %s: name the ones that you want",
				sinks.TraitsOf(s).Topic, optionsOf(kept, s), optionsOf(anew, shared[i])))
		}
	}
	return warnings
}

// sharedTopics returns the Kafka sinks of the other plan that write the same topics as some of p's, by the positions of those.
func sharedTopics(p, other *plan.Plan) map[int]sinks.Sink {
	shared := map[int]sinks.Sink{}
	for i, s := range p.Emit.Sinks {
		same := func(o sinks.Sink) bool { return o.Kind() == sinks.KafkaKind && o.Target() == s.Target() }
		if twin, ok := lists.Find(other.Emit.Sinks, same); ok && s.Kind() == sinks.KafkaKind {
			shared[i] = twin
		}
	}
	return shared
}

func formOf(s sinks.Sink) string {
	switch flat := sinks.TraitsOf(s).Flat; {
	case flat == nil:
		return sinks.RowsForm
	case flat.Upsert:
		return "upsert"
	}
	return "append"
}

// correctionsOf is "" for a sink that does not append.
func correctionsOf(s sinks.Sink) string {
	switch {
	case !sinks.Appends(s):
		return ""
	case sinks.TraitsOf(s).Flat.RejectsCorrections:
		return "reject"
	}
	return "append"
}

func writerOf(p *plan.Plan) string {
	if p.Emit.FromEveryRegion(sinks.KafkaKind) {
		return fromEveryRegion
	}
	return fromOwner
}

func optionsOf(p *plan.Plan, s sinks.Sink) string {
	if corrections := correctionsOf(s); corrections != "" {
		return fmt.Sprintf("form append, corrections %s and from %s", corrections, writerOf(p))
	}
	return fmt.Sprintf("form %s and from %s", formOf(s), writerOf(p))
}
