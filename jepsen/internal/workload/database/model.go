package database

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/stream"
	"github.com/watershed-db/watershed/jepsen/internal/verdict"
)

type sale struct {
	Shop     int64 `json:"shop"`
	Customer int64 `json:"customer"`
	Amount   int64 `json:"amount"`
	Sent     int64 `json:"sent"`
}

type row struct{ Shop, Customers, Amount, Latest int64 }

// expected computes the query's result, without the engine.
func expected(sales []stream.Record) []row {
	rows, known := map[int64]row{}, map[[2]int64]bool{}
	for _, record := range sales {
		var s sale
		_ = json.Unmarshal(record.Value, &s) // the workload has written it
		r := rows[s.Shop]
		if account := [2]int64{s.Shop, s.Customer}; !known[account] {
			known[account] = true
			r.Customers++
		}
		rows[s.Shop] = row{s.Shop, r.Customers, r.Amount + s.Amount, max(r.Latest, s.Sent)}
	}
	return slices.Collect(maps.Values(rows))
}

// compacted returns the rows of a consumer that keeps the last record of each key in one region's topic.
func compacted(records []stream.Record, region string) ([]row, error) {
	rows := map[string]row{}
	for _, record := range records {
		var r row
		switch {
		case record.Region != region:
		case record.Value == nil:
			delete(rows, string(record.Key))
		case json.Unmarshal(record.Value, &r) != nil:
			return nil, stream.Violates(verdict.Output, "a record of the upsert topic is not a row", record.String())
		default:
			rows[string(record.Key)] = r
		}
	}
	return slices.Collect(maps.Values(rows)), nil
}

func compare(got, want []row) error {
	lines := func(rows []row) []string {
		return slices.Sorted(slices.Values(lists.Map(rows, func(r row) string { return fmt.Sprintf("%+v", r) })))
	}
	return stream.CompareLines(lines(got), lines(want))
}
