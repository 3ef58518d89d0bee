package sqljob

import (
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/processor/sql"
)

// storedSinks is the emit of a running job's file, as it is written. What that leaves out depends on the job's pins, so a translation
// leaves it out too, and the node decides: see job.KeepTopics.
type storedSinks struct {
	From  string
	Sinks []map[string]storedSink // each by its kind
}

type storedSink struct{ Topic, Target, Table, Form, Corrections, From string }

// find returns the stored sink that writes where a statement does.
func (s storedSinks) find(c *sql.CreateSink) (_ storedSink, ok bool) {
	if len(c.Options) == 0 {
		return storedSink{}, false
	}
	for _, item := range s.Sinks {
		stored, ofKind := item[c.Options[0].Path[0]]
		if ofKind && stored.Topic == c.Option("topic").Text && stored.Target == c.Option("target").Text && stored.Table == c.Option("table").Text {
			return stored, true
		}
	}
	return storedSink{}, false
}

func (s storedSinks) hasTopic(c *sql.CreateSink) bool {
	_, ok := s.find(c)
	return ok && isTopic(c)
}

func (s storedSinks) topics() (topics []storedSink) {
	for _, item := range s.Sinks {
		if topic, ok := item[sinks.KafkaKind]; ok {
			topics = append(topics, topic)
		}
	}
	return topics
}

// fromOwner reports whether only the owner writes the job's topics. A translation leaves a topic without a form only if the stored one has none.
func (s storedSinks) fromOwner() bool {
	if topic, ok := lists.Find(s.topics(), func(t storedSink) bool { return t.From != "" }); ok {
		return topic.From == "owner"
	}
	return s.From == "owner" || (s.From == "" && slices.ContainsFunc(s.topics(), func(t storedSink) bool { return t.Form == "" }))
}
