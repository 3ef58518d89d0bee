package coordinator

import (
	"errors"
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/plan"
)

// output is a topic that a job writes to, and what happens while that is impossible.
type output struct {
	topic, what, waits string
	repaired           bool // it gets rows, and is read back
}

func outputsOf(j *plan.Plan) (list []output) {
	waits := [...]string{
		plan.Rows:     "rows that are to be sent from here wait",
		plan.Records:  "the pipe waits",
		plan.SetAside: "the job stops at the first record for it",
	}
	if !j.Needs().Shards {
		waits[plan.SetAside] = waits[plan.Records] // one transaction writes both
	}
	for _, o := range j.Outputs {
		if o.Content == plan.DeadLetters {
			waits[o.Content] = "rows that the " + o.Sink.Kind() + " does not take wait"
		}
		what := o.Name()
		if o.Content == plan.Rows || o.Content == plan.Records {
			what = j.SourceMap().Either(what, "the sink")
		}
		if o.Topic != "" {
			list = append(list, output{o.Topic, what, waits[o.Content], o.Content == plan.Rows})
		}
	}
	return list
}

// topicsOf lists the topics that a job reads and writes.
func topicsOf(j *plan.Plan) (list []string) {
	for _, in := range j.Sources() {
		if list = append(list, in.Topic); in.CopyOf != "" {
			list = append(list, in.CopyOf)
		}
	}
	for _, o := range outputsOf(j) {
		list = append(list, o.topic)
	}
	slices.Sort(list)
	return slices.Compact(list)
}

// tooFewPartitions returns warnings about topics that lack a partition for some shard.
func tooFewPartitions(j *plan.Plan, known map[string]log.Topic, shards int, region crdt.RegionID) (out []string) {
	for _, topic := range j.Emit.TopicsByShard() {
		if n := int(known[topic].Partitions); n > 0 && n < shards {
			out = append(out, fmt.Sprintf("topic %s of %s has too few partitions in %s: %d, and %s needs %d, one for each shard: "+
				"the rows of the other shards wait until it has them",
				topic, j.SourceMap().Name("emit.sinks"), region, n, j.SourceMap().ByShard(), shards))
		}
	}
	return out
}

// unwritable returns warnings about outputs of a job that can't be written to.
func unwritable(j *plan.Plan, known map[string]log.Topic, region crdt.RegionID) (out []string) {
	for _, o := range outputsOf(j) {
		t := known[o.topic]
		switch {
		case t.Refused != nil && t.Partitions == 0:
			out = append(out, fmt.Sprintf("topic %s of %s can't be looked at in %s (%s): %s until this region may describe and write to it", o.topic, o.what, region,
				t.Refused, o.waits))
		case t.Partitions == 0:
			out = append(out, fmt.Sprintf("topic %s of %s does not exist in %s: %s until it does", o.topic, o.what, region, o.waits))
		case t.ReadOnly:
			out = append(out, fmt.Sprintf("this region may not write to topic %s of %s in %s: %s until it may", o.topic, o.what, region, o.waits))
		case t.SettingsUnknown() && o.repaired:
			out = append(out, unknownSettings(o.topic, t, region, "a repair can't tell rows that compaction or retention has removed from lost ones"))
		}
	}
	return out
}

// unknownSettings returns the warning about a topic whose settings the cluster withholds.
func unknownSettings(name string, t log.Topic, region crdt.RegionID, consequence string) string {
	return fmt.Sprintf("the configuration of topic %s is unknown in %s (%s), so %s: grant the nodes DescribeConfigs on it", name, region, t.Refused, consequence)
}

// needsKafka says which of a job's outputs the region's log can never take, and what then happens in this region.
func (c *Coordinator) needsKafka(j *plan.Plan) (why, waits string) {
	if c.readOnlyLog() == "" {
		return "", ""
	}
	list := outputsOf(j)
	for _, in := range j.Sources() {
		if in.CopyOf != "" {
			list = append(list, output{in.Topic, "copy", "no window closes", false})
		}
	}
	if len(list) == 0 {
		return "", ""
	}
	return fmt.Sprintf("topic %s of %s needs Kafka, and the log of %s is %s: kafka sinks, side outputs, dead letters, pipes and copies of tables "+
		"don't work there", list[0].topic, list[0].what, c.o.Region, c.readOnlyLog()), list[0].waits
}

// unusable says why a topic can never be a source as it is, or "".
func unusable(t log.Topic, region crdt.RegionID) string {
	if !errors.Is(t.Refused, errors.ErrUnsupported) {
		return ""
	}
	return fmt.Sprintf("topic %s can't be a source in %s: %s", t.Name, region, t.Refused)
}
