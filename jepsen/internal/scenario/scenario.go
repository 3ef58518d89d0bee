// Package scenario draws scripts for Flink SQL from a seed, together with their input.
//
// The input comes in batches, with a pause after each. It has records out of order, and sparse and quiet partitions. What the sinks finally
// have depends neither on the order in which an engine reads the partitions, nor on the length of the pauses: no record is late, and no two
// have the same event time. So two correct engines write the same records.
package scenario

import (
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"
)

// Batches is the number of batches in each scenario. The last one moves the watermark past all others.
const Batches = 5

// Scenario is one or more scripts with their topics. The names of the topics and tables are unique to the seed.
type Scenario struct {
	Seed    int
	Kind    string
	Scripts []Script // in the order in which they are started
	Inputs  []Topic  // each has an even number of partitions, so that two regions can share them
	Sinks   []Sink
	Batches [Batches][]Record
}

// Script is a script for Flink SQL with one INSERT.
type Script struct {
	Name string // of the table that it inserts into
	text string
}

// brokerPlaceholder stands for the broker's address, which is not known until the script runs.
const brokerPlaceholder = "BROKER"

// SQL returns the script's text for a Kafka broker.
func (s Script) SQL(broker string) string {
	return strings.ReplaceAll(s.text, brokerPlaceholder, broker)
}

// Topic is a Kafka topic.
type Topic struct {
	Name       string
	Partitions int
}

// Sink is a topic that a script writes.
type Sink struct {
	Topic
	Upsert  bool // only the last record of each key counts
	Ordered bool // rows keep the order of their source partition, which SourcePartition tells from their column id
	Chained bool // another script reads it
}

// Record is a record of an input.
type Record struct {
	Topic     string
	Partition int
	Key       string        // JSON, or empty for none
	Value     string        // JSON, or empty for a tombstone
	Age       time.Duration // how far the producer's clock is behind
}

// idsPerPartition is the size of the range of ids that each partition of each input has to itself.
const idsPerPartition = 1000

// SourcePartition returns a number that is the same for exactly those events that are in one partition of one input.
func SourcePartition(id int) int {
	return id / idsPerPartition
}

// Draw returns the scenario of a positive seed. The kinds take turns, so the seeds from 1 to Kinds() have one of each.
func Draw(seed int) *Scenario {
	kind := kinds[(seed-1)%len(kinds)]
	b := &builder{
		scenario: &Scenario{Seed: seed, Kind: kind.name},
		random:   rand.New(rand.NewPCG(uint64(seed), 0)),
		round:    (seed - 1) / len(kinds),
	}
	b.milliseconds = b.random.Perm(999 / millisecondStep)
	kind.draw(b)
	return b.scenario
}

// Kinds returns the number of kinds of scenarios.
func Kinds() int {
	return len(kinds)
}

// String returns the scripts and their input, for a person to read.
func (s *Scenario) String() string {
	var out strings.Builder
	for _, script := range s.Scripts {
		fmt.Fprintf(&out, "-- script %s\n%s", script.Name, script.text)
	}
	for _, topic := range s.Inputs {
		fmt.Fprintf(&out, "-- input %s, partitions: %d\n", topic.Name, topic.Partitions)
	}
	for _, sink := range s.Sinks {
		fmt.Fprintf(&out, "-- sink %s, partitions: %d\n", sink.Name, sink.Partitions)
	}
	for i, batch := range s.Batches {
		for _, record := range batch {
			fmt.Fprintln(&out, record)
		}
		fmt.Fprintf(&out, "-- pause %d\n", i+1)
	}
	return out.String()
}

// Digest returns a hash of the scripts and their input, by which a recording of their output is known to be current.
func (s *Scenario) Digest() string {
	return fmt.Sprintf("%.8x", sha256.Sum256([]byte(s.String())))
}

// String returns the record as one line.
func (r Record) String() string {
	line := fmt.Sprintf("%s/%d", r.Topic, r.Partition)
	if r.Key != "" {
		line += " key " + r.Key
	}
	if r.Value == "" {
		line += " tombstone"
	} else {
		line += " " + r.Value
	}
	if r.Age != 0 {
		line += fmt.Sprintf(" stamped %v ago", r.Age)
	}
	return line
}
