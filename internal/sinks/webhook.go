package sinks

import "slices"

var webhook = &Kind{
	Name:  "webhook",
	parse: parseWebhook,
	Settings: []Setting{
		{Name: "url", Form: URL},
		{Name: "authorization", Form: Secret, Optional: true}, // the value of that header
		{Name: "signing_key", Form: Secret, Optional: true},
		region,
	},
	ForFolds: "webhook",
}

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

func (s WebhookSink) traits() Traits { return Traits{TakesFold: true, DeadLetters: s.DeadLetters} }

// overlap has no Text. Webhooks are made to be shared: each request names its job.
func (s WebhookSink) overlap(sink Sink, _ func(Sink) string) Overlap {
	if other, ok := sink.(WebhookSink); !ok || s.Endpoint != other.Endpoint {
		return Overlap{}
	}
	return Overlap{Union: "the webhook " + s.Endpoint}
}

func (WebhookSink) nameWarnings(*Job) []string { return nil }

func parseWebhook(f Field, j *Job) described {
	m := f.Fields("target", "dead_letters")
	name, named := targetName(m["target"])
	s := WebhookSink{Endpoint: name}
	for _, own := range RankMembers {
		if slices.Contains(j.Values, own) {
			f.Fail("other names for values than epoch and generation", "the requests of %s would have the member %q twice", f.Path(), own)
		}
	}
	if j.Staged && j.EveryRegion {
		f.Fail("a global job with emit.from: owner, or another kind of sink, or owner as this sink's from", "%s has no cursor, from which a restored region could count on the revisions of a job with stages", f.Path())
	}
	if dead := m["dead_letters"]; dead.Given() {
		m := dead.Fields("topic", "attempts")
		s.DeadLetters, s.Attempts = m["topic"].Topic(), 10
		if s.DeadLetters != "" && slices.Contains(j.Sources, s.DeadLetters) {
			m["topic"].Fail("another topic", "%s is %s, which is a source of the job", m["topic"].Path(), s.DeadLetters)
		}
		if attempts := m["attempts"]; attempts.Given() {
			s.Attempts = int(attempts.Whole(1, 100_000))
		}
	}
	if !named {
		return nil
	}
	return s
}
