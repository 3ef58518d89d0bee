package plan

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/sinks"
)

// Output is a place that a job writes to.
type Output struct {
	Content Content
	Topic   string       // "" for a sink that is no topic
	Sink    sinks.Sink   // of Rows, or that has rejected the DeadLetters
	Outcome crdt.Outcome // of the records that are SetAside
}

// Content says what an Output gets.
type Content uint8

// The contents of outputs.
const (
	Rows        Content = iota + 1 // the rows that shards send
	DeadLetters                    // rows that a sink has rejected
	Records                        // what each record becomes, in the partition of the same number and in the same order
	SetAside                       // records that don't count
)

// Name returns the member of a job file that names the output.
func (o Output) Name() string {
	if o.Content == SetAside {
		return "side_outputs." + o.Outcome.String()
	}
	return [...]string{Rows: "emit.sinks", DeadLetters: "dead_letters", Records: "to"}[o.Content]
}

// Topics returns the topics of the outputs that get one of some contents, or of all outputs if none is given.
func (p *Plan) Topics(contents ...Content) (topics []string) {
	for _, o := range p.Outputs {
		if o.Topic != "" && (len(contents) == 0 || slices.Contains(contents, o.Content)) {
			topics = append(topics, o.Topic)
		}
	}
	return topics
}

// Forwards returns the topic that gets the job's Records, "" if there is none.
func (p *Plan) Forwards() string { return cmp.Or(p.Topics(Records)...) }

// describeOutputs returns a text that is equal for two plans exactly if their outputs of a content say the same.
func (p *Plan) describeOutputs(content Content) string {
	var b strings.Builder
	for _, o := range p.Outputs {
		if o.Content != content {
			continue
		}
		fields, err := json.Marshal(o.Sink)
		if err != nil {
			panic(fmt.Sprintf("plan: the fields of a %T are not plain values: %v", o.Sink, err))
		}
		fmt.Fprintf(&b, "%s %q %T %s\n", o.Name(), o.Topic, o.Sink, fields)
	}
	return b.String()
}

func (p *Plan) outputs() (list []Output) {
	for _, s := range p.Emit.Sinks {
		list = append(list, Output{Content: Rows, Topic: sinks.TraitsOf(s).Topic, Sink: s})
	}
	for _, s := range p.Emit.Sinks {
		if topic := sinks.TraitsOf(s).DeadLetters; topic != "" {
			list = append(list, Output{Content: DeadLetters, Topic: topic, Sink: s})
		}
	}
	if p.Pipe != nil {
		list = append(list, Output{Content: Records, Topic: p.Pipe.To})
	}
	for outcome, topic := range p.SideOutputs.All() {
		list = append(list, Output{Content: SetAside, Topic: topic, Outcome: outcome})
	}
	return list
}

// NeedsRegistry reports whether the job reads or writes records that name their schemas.
func (p *Plan) NeedsRegistry() bool {
	return slices.ContainsFunc(p.Sources(), func(in Input) bool { return in.NeedsRegistry() }) ||
		slices.ContainsFunc(p.Emit.Sinks, func(s sinks.Sink) bool { return sinks.TraitsOf(s).NeedsRegistry })
}
