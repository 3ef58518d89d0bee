package functions

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"

	"github.com/watershed-db/watershed/jepsen/internal/stream"
	"github.com/watershed-db/watershed/jepsen/oracle"
)

// record is what split takes.
type record struct {
	ID, K  string
	V      int64
	Poison string // the ID of the record that ends the program
}

// part is what split gives.
type part struct {
	Part string `json:"part"`
	W    int64  `json:"w"`
}

// split gives no, one or two rows, or refuses its record.
func split(r record) (parts []part, err error) {
	if r.V%29 == 1 {
		return nil, errors.New("refused")
	}
	for i := range (r.V + 30) % 3 {
		parts = append(parts, part{fmt.Sprint(r.K, "/", i), r.V * (i + 1)})
	}
	return parts, nil
}

// splitOrExit is the function that nodes call.
func splitOrExit(r record) ([]part, error) {
	if r.ID == r.Poison {
		os.Exit(3)
	}
	return split(r)
}

// mostParts is the most rows that split gives for a record.
const mostParts = 2

// expected is what the job must make of its logs.
type expected struct {
	rows    []oracle.Row
	invalid map[string][]byte // values by stream.Origin
}

// expect asks the oracle, which knows no functions, about logs that have a record for each of split's rows. file is the job
// without its `process`.
func expect(file string, logs []oracle.Partition, poison string) (expected, error) {
	o, err := oracle.New([]byte(file), stream.Exprs())
	if err != nil {
		return expected{}, err
	}
	want := expected{invalid: map[string][]byte{}}
	var expanded []oracle.Partition
	values := map[string][]byte{}
	for _, log := range logs {
		into := log
		into.Records = nil
		for _, r := range log.Records {
			values[stream.Origin(log.Region, log.Topic, log.Number, r.Offset)] = r.Value
			for i, value := range expand(r, poison) {
				into.Records = append(into.Records, oracle.Record{Offset: r.Offset*mostParts + int64(i), Value: value, LogTime: r.LogTime})
			}
		}
		expanded = append(expanded, into)
	}
	result, err := o.Run(expanded)
	want.rows = result.Rows
	for _, a := range result.Aside {
		if a.Reason == "invalid" {
			origin := stream.Origin(a.Source.Region, a.Source.Topic, a.Source.Partition, a.Offset/mostParts)
			want.invalid[origin] = values[origin]
		}
	}
	return want, err
}

// expand returns the values that stand for a record. There is at least one, since a record without rows moves the watermark too.
func expand(r oracle.Record, poison string) (values [][]byte) {
	e, timed := stream.Timed(r.Value, r.LogTime)
	if !timed || e.K == stream.Skipped {
		return [][]byte{r.Value}
	}
	parts, err := split(record{K: e.K, V: e.V})
	switch {
	case err != nil || e.ID == poison: // without its key it is invalid
		return [][]byte{fmt.Appendf(nil, `{"ts":%d,"k":%q}`, e.TS, e.K)}
	case len(parts) == 0:
		return [][]byte{fmt.Appendf(nil, `{"ts":%d,"k":%q}`, e.TS, stream.Skipped)}
	}
	for _, p := range parts {
		value, _ := json.Marshal(struct { // it has nothing that can fail
			stream.Event
			part
		}{e, p})
		values = append(values, value)
	}
	return values
}
