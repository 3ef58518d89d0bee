package job

import (
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// WebhookSink is an HTTP endpoint that gets a request for each version of a row.
type WebhookSink struct {
	Endpoint string // the name of a target in the nodes' configuration
	// DeadLetters is the topic for rows that the endpoint refuses, or that have failed Attempts times. Without it they wait.
	DeadLetters string
	Attempts    int
}

// Kind implements Sink.
func (WebhookSink) Kind() string { return "webhook" }

// Target implements Sink.
func (s WebhookSink) Target() string { return s.Endpoint }

// Exposes reports whether an outlet's reader may see rows of a batch that fails: a webhook has no transactions.
func Exposes(outlet string) bool { return strings.HasPrefix(outlet, OutletOf(WebhookSink{})) }

// DeadLetters returns the topics that get what the job's webhooks reject.
func (e Emit) DeadLetters() (topics []string) {
	for _, s := range e.Sinks {
		if w, ok := s.(WebhookSink); ok && w.DeadLetters != "" {
			topics = append(topics, w.DeadLetters)
		}
	}
	return topics
}

func (p *parser) webhookSink(n *yaml.Node, what string) Sink {
	m := p.Fields(n, what, "target", "dead_letters")
	name, named := p.targetName(n, m, what)
	s := WebhookSink{Endpoint: name}
	for _, own := range []string{"epoch", "generation"} {
		if p.hasValue(own) {
			p.Fail(n, "other names for values than epoch and generation", "the requests of %s would have the member %q twice", what, own)
		}
	}
	if f := m["dead_letters"]; f.Given() {
		what += ".dead_letters"
		dm := p.Fields(f.Value, what, "topic", "attempts")
		s.DeadLetters = p.writtenTopic(f.Value, dm, what)
		if s.DeadLetters != "" && slices.ContainsFunc(p.job.Inputs, func(in Input) bool { return in.Topic == s.DeadLetters }) {
			p.Fail(dm["topic"].Value, "another topic", "%s.topic is %s, which is a source of the job", what, s.DeadLetters)
		}
		attempts := int64(10)
		if a := dm["attempts"]; a.Given() {
			attempts, _ = p.Whole(a.Value, what+".attempts", 1, 100_000)
		}
		s.Attempts = int(attempts)
	}
	if !named {
		return nil
	}
	return s
}

// hasValue reports whether the job's rows have a value of a name.
func (p *parser) hasValue(name string) bool {
	j := p.job
	return slices.Contains(j.valueNames(), name) || j.Fold != nil && slices.ContainsFunc(j.Fold.Gives, func(c Column) bool { return c.Name == name })
}
