package scenario

import (
	"encoding/json"
	"regexp"
	"strconv"
	"testing"
	"time"
)

// Flink drops a late record or keeps it, depending on when its watermark was last sent. So one would make a recording wrong.
func TestInputsHaveDisorderButNoLateRecord(t *testing.T) {
	declaration := regexp.MustCompile(`CREATE TABLE (\w+) .*WATERMARK FOR ts AS ts - INTERVAL '(\d+)' SECOND`)
	disordered := 0
	for seed := 1; seed <= 500; seed++ {
		s := Draw(seed)
		delays := map[string]time.Duration{}
		for _, match := range declaration.FindAllStringSubmatch(s.String(), -1) {
			delay, _ := strconv.Atoi(match[2])
			delays[match[1]] = time.Duration(delay) * time.Second
		}
		latest := map[string]time.Time{}
		for _, batch := range s.Batches {
			for _, record := range batch {
				delay, hasWatermark := delays[record.Topic]
				if !hasWatermark {
					continue
				}
				at := eventTimeOf(t, record)
				if !at.After(latest[record.Topic].Add(-delay)) {
					t.Fatalf("seed %d has a late record: %v", seed, record)
				}
				if at.Before(latest[record.Topic]) {
					disordered++
				} else {
					latest[record.Topic] = at
				}
			}
		}
	}
	if disordered == 0 {
		t.Error("no record is out of order")
	}
}

func eventTimeOf(t *testing.T, record Record) time.Time {
	t.Helper()
	var value struct {
		TS    string
		After struct{ TS string }
	}
	if err := json.Unmarshal([]byte(record.Value), &value); err != nil {
		t.Fatal(err)
	}
	at, err := time.Parse(time.DateTime, value.TS+value.After.TS)
	if err != nil {
		t.Fatal(err)
	}
	return at
}
