// Package jobview turns the API's answers about a job into what people read: figures, and sentences that say what a job waits for. The
// command line and the console share it. Its types are also the JSON that the commands print.
package jobview

import (
	"cmp"
	"encoding/hex"
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/output"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// Job is a job in the output.
type Job struct {
	Name        string     `json:"job"`
	Generation  string     `json:"generation"`
	State       string     `json:"state"`
	Parallelism uint32     `json:"parallelism,omitempty"`
	FirstShard  uint32     `json:"first_shard,omitempty"` // 0 if the job runs on all shards
	Autoscale   *Autoscale `json:"autoscale,omitempty"`
	Stored      []string   `json:"stored,omitempty"` // how an earlier release has laid out its state and its sinks
	Sources     []Source   `json:"sources"`
	Warnings    []string   `json:"warnings"`
	LeftOut     []LeftOut  `json:"left_out,omitempty"`
	Stalls      []Stall    `json:"stalls,omitempty"`
	Repairs     []Repair   `json:"repairs,omitempty"`
	Regional    *Regional  `json:"regional,omitempty"`
	Lineage
	Additions []Addition   `json:"additions,omitempty"`
	Reads     []Dependency `json:"reads,omitempty"`
	ReadBy    []Dependency `json:"read_by,omitempty"`
}

// Shown is a job with everything known about it.
type Shown struct {
	Job
	Expired uint64 `json:"expired"` // records that came when the answering region had removed their windows
	File    string `json:"file"`
	SQL     string `json:"sql,omitempty"` // that File was translated from
	output.Reflects
	FoldState *Fold    `json:"fold,omitempty"`
	Stages    []Stage  `json:"stages,omitempty"`
	Cost      *JobCost `json:"cost,omitempty"` // the caller asks for it
}

// ID returns the id of a generation or a table as text.
func ID(id []byte) string { return hex.EncodeToString(id) }

// NewJob describes a job or a pipe.
func NewJob(j *watershedv1.Job) Job {
	out := Job{
		Name: j.GetName(), Generation: ID(j.GetGeneration()), State: j.GetState(), Sources: []Source{},
		Warnings: append([]string{}, j.GetWarnings()...), LeftOut: lists.Map(j.GetLeftOut(), newLeftOut), Stalls: NewStalls(j),
		Repairs: NewRepairs(j.GetRepairs()), Regional: newRegional(j.GetRegional()), Stored: j.GetStored(),
		Parallelism: j.GetShards().GetCount(), FirstShard: j.GetShards().GetFirst(), Autoscale: newAutoscale(j.GetAutoscale()),
		Lineage: newLineage(j.GetLineage()), Additions: lists.Map(j.GetAdditions(), newAddition),
		Reads: lists.Map(j.GetReads(), newDependency), ReadBy: lists.Map(j.GetReadBy(), newDependency),
	}
	for _, s := range j.GetSources() {
		src := NewSource(s)
		src.Paused = out.State == "paused" || out.State == "retired"
		out.Sources = append(out.Sources, src)
	}
	return out
}

// NewShown describes a job with its shards.
func NewShown(answer *watershedv1.ShowJobResponse) Shown {
	shards := answer.GetShards()
	j := Shown{NewJob(answer.GetJob()), 0, string(answer.GetJob().GetFile()), answer.GetJob().GetSql(), output.NewReflects(shards), newFold(shards),
		newStages(shards, answer.GetJob().GetSources()...), nil}
	for _, s := range shards {
		j.Expired += s.GetExpired()
	}
	return j
}

// Placement says which shards the job runs on, or returns "" if that is all of them.
func (j Job) Placement() string {
	r := keyspace.ShardRange{First: keyspace.ShardID(j.FirstShard), Count: int(j.Parallelism)}
	if !r.Narrow() {
		return ""
	}
	return fmt.Sprintf("parallelism %d, on %v", r.Count, r)
}

// AllWarnings returns the node's warnings, and those that the sources give reason for.
func (j Job) AllWarnings() []string {
	return slices.Concat(j.Warnings, j.invalid(), j.in1970(), j.outdated())
}

// AllWarnings adds the warnings that the shards give reason for.
func (j Shown) AllWarnings() []string {
	return slices.Concat(j.Job.AllWarnings(), j.expired(), j.FoldState.warnings())
}

// Behind adds up how many records a job's sources are behind their logs. It is nil if that is not known for any source.
func (j Job) Behind() (sum *int64) {
	for _, s := range j.Sources {
		if s.Behind != nil {
			sum = cmp.Or(sum, new(int64))
			*sum += *s.Behind
		}
	}
	return sum
}

// invalid returns a warning for each topic whose records were all invalid so far. Most often the job names a field that they
// don't have.
func (j Job) invalid() (warnings []string) {
	where := ": watershed run over a file with some of them says why; so do the headers in topic watershed-rejected, or in side_outputs.invalid"
	if SaysWhyInvalid(j.LeftOut) {
		where = ""
	}
	type counts struct{ all, invalid uint64 }
	inputs := map[uint32]counts{}
	for _, s := range j.Sources {
		c := inputs[s.Input]
		c.all += s.Counted + s.Filtered + s.Late + s.Implausible + s.Invalid + s.Expired
		c.invalid += s.Invalid
		inputs[s.Input] = c
	}
	for _, s := range j.Sources {
		if c := inputs[s.Input]; c.invalid > 0 && c.invalid == c.all {
			warnings = append(warnings, fmt.Sprintf("all %d records of topic %s are invalid%s", c.invalid, s.Topic, where))
		}
		delete(inputs, s.Input)
	}
	return warnings
}

// in1970 returns a warning for each topic whose latest event looks like a current timestamp read in a unit a thousand times
// too small.
func (j Job) in1970() (warnings []string) {
	latest, topics := map[uint32]string{}, map[uint32]string{}
	for _, s := range j.Sources {
		if s.Counted > 0 && s.Watermark != nil {
			latest[s.Input], topics[s.Input] = max(latest[s.Input], *s.Watermark), s.Topic
		}
	}
	for _, input := range lists.SortedKeys(latest) {
		if at := latest[input]; at > "1970-01-08" && at < "1970-02-18" {
			warnings = append(warnings, fmt.Sprintf("the latest event of topic %s is at %s: is the source's time.unit too fine for its timestamps?",
				topics[input], at))
		}
	}
	return warnings
}

// Total adds up the records of all sources, by outcome.
func (j Job) Total() (all Source) {
	for _, s := range j.Sources {
		all.Events, all.Counted, all.Filtered = all.Events+s.Events, all.Counted+s.Counted, all.Filtered+s.Filtered
		all.Late, all.Implausible, all.Invalid = all.Late+s.Late, all.Implausible+s.Implausible, all.Invalid+s.Invalid
		all.Expired += s.Expired
	}
	return all
}

// Balance says the outcomes of the records of all sources.
func (j Shown) Balance() string {
	all := j.Total()
	return fmt.Sprintf("%d events = %d counted + %d filtered + %d late + %d implausible + %d invalid + %d expired",
		all.Events, all.Counted, all.Filtered, all.Late, all.Implausible, all.Invalid, all.Expired)
}

// expired returns a warning about records that have come too late for the rows.
func (j Shown) expired() []string {
	if j.Expired == 0 {
		return nil
	}
	return []string{fmt.Sprintf("%d records are expired: they came when retention had removed their windows here, or their ttl had ended. Those that "+
		"this region has read itself are in side_outputs.late, or else in topic watershed-rejected. With join.ttl and a primary key, the count also includes "+
		"records that were over one TTL late: those are stored, but sinks may lack their rows", j.Expired)}
}

// StateText says what a job does, and its replay.
func (j Job) StateText() string {
	text := j.State + j.Regional.where()
	if own, _ := lists.Find(j.Generations, func(g Generation) bool { return g.Generation == j.Generation }); own.Limit != nil && *own.Limit > 0 {
		text += fmt.Sprintf(" at %d/s", *own.Limit)
	}
	if g, ok := j.Replay(); ok && g.Generation != j.Generation {
		text += fmt.Sprintf(", %s %s", g.Name, g.State)
	}
	return text
}
