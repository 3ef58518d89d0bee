package sinks

import "slices"

var pulsar = &Kind{
	Name:     "pulsar",
	parse:    parsePulsar,
	Readable: true,
	Settings: []Setting{
		{Name: "url", Form: Secret},
		{Name: "admin_url", Form: Secret, Optional: true},
		{Name: "token", Form: Secret, Optional: true},
		{Name: "ca", Form: Secret, Optional: true}, // these three hold PEM
		{Name: "certificate", Form: Secret, Optional: true},
		{Name: "key", Form: Secret, Optional: true},
		region,
	},
}

// PulsarSink is a topic of Apache Pulsar that gets a message for each version of a row, at least once.
type PulsarSink struct {
	Namespace string // the name of a target in the nodes' configuration
	Topic     string
}

// Kind implements Sink.
func (PulsarSink) Kind() string { return "pulsar" }

// Target implements Sink.
func (s PulsarSink) Target() string { return s.Namespace + "/" + s.Topic }

func (PulsarSink) traits() Traits { return Traits{} }

func (PulsarSink) nameWarnings(*Job) []string { return nil }

func (s PulsarSink) overlap(sink Sink, place func(Sink) string) Overlap {
	other, ok := sink.(PulsarSink)
	if !ok || s.Topic != other.Topic || s.Namespace != other.Namespace && (place(s) == "" || place(s) != place(other)) {
		return Overlap{}
	}
	return Overlap{Topic: s.Topic, Text: "topic " + s.Topic + ": only the property job tells their rows apart; give it a topic of its own"}
}

func parsePulsar(f Field, j *Job) described {
	m := f.Fields("target", "topic")
	name, named := targetName(m["target"])
	s := PulsarSink{Namespace: name, Topic: m["topic"].Topic()}
	if s.Topic != "" && slices.Contains(j.Sources, s.Topic) { // the target may be a region's log
		m["topic"].Fail("another topic", "%s is %s, which is a source of the job", m["topic"].Path(), s.Topic)
	}
	for _, own := range RankMembers {
		if slices.Contains(j.Values, own) {
			f.Fail("other names for values than epoch and generation", "the rows of %s would have the member %q twice", f.Path(), own)
		}
	}
	if j.Staged && j.EveryRegion {
		f.Fail("a global job with emit.from: owner, or another kind of sink, or owner as this sink's from", "%s has no cursor, from which a restored region could count on the revisions of a job with stages", f.Path())
	}
	if !named || s.Topic == "" {
		return nil
	}
	return s
}
