package job

import (
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/plan"
)

// requireFit checks what a new job must satisfy, and a running one need not: it has no splitWindows, and its sinks can take its names and
// tell them apart. filename is for the messages. The error is a strict.ErrorList.
func (j *draft) requireFit(filename string) error {
	return j.errorOf(filename, slices.Concat(j.unfit, j.splitWindows()))
}

// errorOf returns some mistakes of a file as an error, or nil. It changes them.
func (j *draft) errorOf(filename string, errs strict.ErrorList) error {
	for i := range errs {
		errs[i].File = filename
	}
	if len(errs) == 0 {
		return nil
	}
	return j.sourceMap().Errors(errs)
}

// unfit notes a name for requireFit.
func (p *parser) unfit(n *yaml.Node, expected, format string, args ...any) {
	p.job.unfit = append(p.job.unfit, p.Mistake(n, expected, format, args...))
}

// internalTopics are written by Kafka's brokers alone.
var internalTopics = []string{"__consumer_offsets", "__transaction_state", "__share_group_state", "__cluster_metadata"}

// writtenTopic is topic for one that the job writes to.
func (p *parser) writtenTopic(n *yaml.Node, m map[string]strict.Pair, what string) string {
	topic := p.topic(n, m, what)
	if topic == "" {
		return ""
	}
	at := m["topic"].Value
	if slices.Contains(internalTopics, topic) {
		p.unfit(at, "another topic", "%s.topic is %s, which only Kafka itself may write to", what, topic)
	}
	others := slices.Clone(p.written)
	for _, in := range p.job.Sources() {
		others = append(others, in.Topic)
	}
	plain := func(name string) string { return strings.ReplaceAll(name, ".", "_") }
	if i := slices.IndexFunc(others, func(other string) bool { return other != topic && plain(other) == plain(topic) }); i >= 0 {
		p.unfit(at, "names that differ in more than . and _", "%s.topic is %s, and Kafka treats that name as colliding with %s", what, topic, others[i])
	}
	p.written = append(p.written, topic)
	return topic
}

// nameWarnings lists the names that a target takes, and that some of its readers can't tell apart.
func (j *draft) nameWarnings(whole *plan.Plan) (list []string) {
	for _, s := range j.Plan.Emit.Sinks {
		described := j.forSinks()
		_, addressed := whole.Address()
		described.Changes = whole.Last().Updating
		described.Opaque = !addressed
		for _, w := range sinks.NameWarnings(s, described) {
			if !slices.Contains(list, w) {
				list = append(list, w)
			}
		}
	}
	return list
}
