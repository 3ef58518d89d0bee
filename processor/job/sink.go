package job

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/watershed-db/watershed/internal/lists"
)

// Sink is where rows go: an item of emit.sinks. Each kind is a type of its own, whose exported fields hold all that the file says.
type Sink interface {
	// Kind returns the sink's field in the job file, such as kafka.
	Kind() string
	// Target names what the sink writes to, among the sinks of its kind. It holds no secret.
	Target() string
}

// sinkKinds reads each kind of sink, by its field in the job file. A reader returns nil when it has reported an error.
var sinkKinds = map[string]func(p *parser, n *yaml.Node, what string) Sink{
	KafkaKind:  (*parser).kafkaSink,
	"postgres": (*parser).postgresSink,
	"files":    (*parser).filesSink,
	"webhook":  (*parser).webhookSink,
}

// SinkPin begins the names of the pins that sinks need. Sinks change no result, so a running job may gain such pins.
const SinkPin = "sink."

// SinkPins returns those of the job's Builtins that its sinks need.
func (j *Job) SinkPins() []Pinned {
	used := map[string]uint16{}
	for _, s := range j.Emit.Sinks {
		if s.Kind() != KafkaKind {
			used[SinkPin+s.Kind()] = 1
		}
		if k, ok := s.(KafkaSink); ok && k.Format != 0 {
			used[kafkaFormatPin] = 1
		}
		if k, ok := s.(KafkaSink); ok && k.PartitionBy != "" {
			used[kafkaPartitionPin] = 1
		}
	}
	j.emissionPins(used)
	return sortedPins(used)
}

// OutletOf names the outlet that writes to a sink. All Kafka topics of a job share one, and so one transaction; every other sink has
// its own. An outlet keeps its cursor as long as its name stays in the job.
func OutletOf(s Sink) string {
	if s.Kind() == KafkaKind {
		return KafkaKind
	}
	return s.Kind() + " " + s.Target()
}

// Outlets returns the names of the job's outlets, sorted.
func (e Emit) Outlets() []string {
	names := lists.Map(e.Sinks, OutletOf)
	slices.Sort(names)
	return slices.Compact(names)
}

// SinksOf returns the sinks that an outlet writes to, in the order of the file.
func (e Emit) SinksOf(outlet string) []Sink {
	return slices.DeleteFunc(slices.Clone(e.Sinks), func(s Sink) bool { return OutletOf(s) != outlet })
}

// describeSinks returns a text that is equal for two lists exactly if they say the same.
func describeSinks(sinks []Sink) string {
	var b strings.Builder
	for _, s := range sinks {
		fields, err := json.Marshal(s)
		if err != nil {
			panic(fmt.Sprintf("job: the fields of a %s sink are not plain values: %v", s.Kind(), err))
		}
		fmt.Fprintf(&b, "%s %s\n", s.Kind(), fields)
	}
	return b.String()
}

// maxTarget bounds the Target of a sink: it is part of the outlet's name, which shards store.
const maxTarget = 1024

func (p *parser) sink(n *yaml.Node, what string) {
	kinds := slices.Sorted(maps.Keys(sinkKinds))
	m := p.Fields(n, what, kinds...)
	if len(m) != 1 && n.Kind == yaml.MappingNode && len(n.Content) != 2 {
		p.Fail(n, "one of "+strings.Join(kinds, ", "), "%s has %d kinds", what, len(m))
	}
	for _, kind := range kinds {
		if !m[kind].Given() {
			continue
		}
		switch s := sinkKinds[kind](p, m[kind].Value, what+"."+kind); {
		case s == nil:
		case len(s.Target()) > maxTarget:
			p.Fail(n, fmt.Sprintf("at most %d bytes", maxTarget), "the target of %s has a name of %d bytes", what, len(s.Target()))
		case kind != KafkaKind && slices.Contains(p.job.Emit.Outlets(), OutletOf(s)):
			p.Fail(n, "each target once", "%s writes to %s, as an earlier sink does", what, OutletOf(s))
		default:
			p.job.Emit.Sinks = append(p.job.Emit.Sinks, s)
		}
	}
}
