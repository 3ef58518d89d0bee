package parity

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/scenario"
)

// Problem is a way in which a sink differs from Flink's.
type Problem string

// The problems.
const (
	Missing           Problem = "missing"                   // a record never arrives
	Delayed           Problem = "delayed"                   // it arrives only after further input
	Repeated          Problem = "repeated"                  // it arrives more often than from Flink
	Unexpected        Problem = "unexpected"                // Flink never writes it
	Reordered         Problem = "reordered"                 // the rows of two records of a source partition change places
	ReorderedElements Problem = "reordered within a record" // the rows that UNNEST makes of one record change places
	WrongLastRecord   Problem = "wrong last record"         // of a key in an upsert sink, at a pause
)

// Difference is one instance of a Problem.
type Difference struct {
	Problem Problem
	Detail  string
}

// Compare returns how the records that a sink got differ from those that Flink wrote.
func Compare(sink scenario.Sink, want, got []Record) []Difference {
	if sink.Upsert {
		var differences []Difference
		for pause := 1; pause <= scenario.Batches; pause++ {
			differences = append(differences, compareLastRecords(want, got, pause)...)
		}
		return differences
	}
	differences := compareArrivals(want, got)
	if sink.Ordered && len(differences) == 0 {
		return compareOrder(want, got)
	}
	return differences
}

// hasArrived reports whether a sink has all that Flink had written by a pause.
func hasArrived(sink scenario.Sink, want, got []Record, pause int) bool {
	if sink.Upsert {
		return len(compareLastRecords(want, got, pause)) == 0
	}
	arrived := arrivals(got)
	for content, pauses := range arrivals(until(want, pause)) {
		if len(arrived[content]) < len(pauses) {
			return false
		}
	}
	return true
}

// until returns the records that had arrived by a pause.
func until(records []Record, pause int) []Record {
	if later := slices.IndexFunc(records, func(r Record) bool { return r.Pause > pause }); later >= 0 {
		return records[:later]
	}
	return records
}

// arrivals returns the pauses in which each content arrived, in ascending order.
func arrivals(records []Record) map[string][]int {
	pauses := map[string][]int{}
	for _, record := range records {
		pauses[record.content()] = append(pauses[record.content()], record.Pause)
	}
	return pauses
}

func compareArrivals(want, got []Record) []Difference {
	wanted, arrived := arrivals(want), arrivals(got)
	var differences []Difference
	for _, content := range sortedKeys(wanted, arrived) {
		if problem := arrivalProblem(wanted[content], arrived[content]); problem != "" {
			detail := fmt.Sprintf("%s: Flink has it in pauses %v, Watershed in %v", content, wanted[content], arrived[content])
			differences = append(differences, Difference{problem, detail})
		}
	}
	return differences
}

// arrivalProblem compares the pauses in which one content arrived. It returns nothing if they agree.
func arrivalProblem(want, got []int) Problem {
	switch {
	case len(want) == 0:
		return Unexpected
	case len(got) > len(want):
		return Repeated
	case len(got) < len(want):
		return Missing
	}
	for i := range want {
		if got[i] > want[i] {
			return Delayed
		}
	}
	return ""
}

// compareOrder takes two outputs with the same records. It returns the first difference for each key and source partition.
func compareOrder(want, got []Record) []Difference {
	wanted, arrived := sequences(want), sequences(got)
	var differences []Difference
	for _, name := range sortedKeys(wanted, arrived) {
		wantIDs, gotIDs := lists.Map(wanted[name], eventID), lists.Map(arrived[name], eventID)
		if !slices.Equal(wantIDs, gotIDs) {
			differences = append(differences, Difference{Reordered, fmt.Sprintf("%s: Flink has the ids %v, Watershed %v", name, wantIDs, gotIDs)})
			continue
		}
		for i, record := range wanted[name] {
			if other := arrived[name][i]; other.Value != record.Value {
				differences = append(differences, Difference{ReorderedElements, fmt.Sprintf("%s: Flink has %s where Watershed has %s", name, record.Value, other.Value)})
				break
			}
		}
	}
	return differences
}

// sequences groups records by their key and their source partition, within which Flink's order is determined.
func sequences(records []Record) map[string][]Record {
	groups := map[string][]Record{}
	for _, record := range records {
		name := fmt.Sprintf("key %s from source partition %d", cmp.Or(record.Key, "null"), scenario.SourcePartition(eventID(record)))
		groups[name] = append(groups[name], record)
	}
	return groups
}

func eventID(record Record) int {
	var row struct{ ID int }
	_ = json.Unmarshal([]byte(record.Value), &row) // rows without an id are one sequence
	return row.ID
}

func compareLastRecords(want, got []Record, pause int) []Difference {
	wanted, arrived := lastValues(until(want, pause)), lastValues(until(got, pause))
	var differences []Difference
	for _, key := range sortedKeys(wanted, arrived) {
		if wanted[key] != arrived[key] {
			detail := fmt.Sprintf("key %s in pause %d: Flink has %s, Watershed %s", key, pause, cmp.Or(wanted[key], "no row"), cmp.Or(arrived[key], "no row"))
			differences = append(differences, Difference{WrongLastRecord, detail})
		}
	}
	return differences
}

// lastValues returns the last value of each key. That of a deleted key is empty, like that of a key which was never written.
func lastValues(records []Record) map[string]string {
	values := map[string]string{}
	for _, record := range records {
		values[record.Key] = record.Value
	}
	return values
}

// sortedKeys returns the keys that either map has.
func sortedKeys[V any](a, b map[string]V) []string {
	keys := slices.AppendSeq(slices.Collect(maps.Keys(a)), maps.Keys(b))
	slices.Sort(keys)
	return slices.Compact(keys)
}
