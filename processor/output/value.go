package output

import (
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/apivalue"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// ErrRow marks a row that does not match the request, or has impossible values: the node that sent it has a bug.
var ErrRow = errors.New("malformed row")

func toValue(v *watershedv1.Value) (crdt.Value, error) {
	x, err := apivalue.Read(v)
	if err != nil {
		return x, fmt.Errorf("%w: %w", ErrRow, err)
	}
	return x, nil
}

// Times outside this range, in ms, are not in the years 1 to 9999. They stand for minus and plus infinity.
var (
	firstTime = time.Date(1, 1, 1, 0, 0, 0, 0, time.UTC).UnixMilli()
	lastTime  = time.Date(9999, 12, 31, 23, 59, 59, 999_000_000, time.UTC).UnixMilli()
)

// Time returns ms as RFC 3339 in UTC, with milliseconds only if they are not zero. It returns "" for minus infinity, which
// means that there is no time yet, and "infinity" after the year 9999.
func Time(ms int64) string {
	switch {
	case ms < firstTime:
		return ""
	case ms > lastTime:
		return "infinity"
	}
	layout := "2006-01-02T15:04:05Z"
	if ms%1000 != 0 {
		layout = "2006-01-02T15:04:05.000Z"
	}
	return time.UnixMilli(ms).UTC().Format(layout)
}

// bound returns a window's bound. A bound outside the years 1 to 9999 is cut to that range, as in the rows of sinks.
func bound(ms int64) string { return Time(min(max(ms, firstTime), lastTime)) }

// Bound returns a window's bound as a text.
func Bound(ms int64) crdt.Value { return crdt.Text(bound(ms)) }

// TimeOrNull is Time for a JSON object. It returns nil if there is no time yet.
func TimeOrNull(ms int64) *string {
	s := Time(ms)
	if s == "" {
		return nil
	}
	return &s
}

// Value returns a value as JSON. It fails with ErrRow if the value is malformed.
func Value(v *watershedv1.Value) (json.RawMessage, error) {
	x, err := toValue(v)
	if err != nil {
		return nil, err
	}
	return x.AppendJSON(nil), nil
}

// CellOf returns a value for a table.
func CellOf(v crdt.Value) string { return cell(v, false) }

// Cell returns a value of the API for a table. It fails with ErrRow if the value is malformed.
func Cell(v *watershedv1.Value) (string, error) {
	x, err := toValue(v)
	if err != nil {
		return "", err
	}
	return cell(x, false), nil
}
