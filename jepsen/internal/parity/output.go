package parity

import (
	"bytes"
	"encoding/json"
	"fmt"
)

// Record is a record of a sink.
type Record struct {
	Pause int    // the number of batches that were written when it arrived
	Key   string // normalized JSON, or empty for none
	Value string // normalized JSON, or empty for a tombstone
}

// Output has the records of each sink topic, in the order in which a consumer got them.
type Output map[string][]Record

// content returns the record without the time of its arrival.
func (r Record) content() string {
	if r.Key == "" {
		return r.Value
	}
	return fmt.Sprintf("key %s %s", r.Key, r.Value)
}

// normalize sorts the members of JSON objects and removes spaces. Anything else is quoted, so that it fits on a line.
func normalize(data []byte) string {
	if data == nil {
		return ""
	}
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.UseNumber()
	var value any
	if decoder.Decode(&value) == nil {
		if normalized, err := json.Marshal(value); err == nil {
			return string(normalized)
		}
	}
	return fmt.Sprintf("%q", data)
}
