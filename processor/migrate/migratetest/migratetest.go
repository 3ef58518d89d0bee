// Package migratetest gives tests the pins of jobs that earlier releases have stored.
package migratetest

import (
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/migrate"
)

// ofSomeJobs are the pins that would turn any job into one of a certain kind.
var ofSomeJobs = []string{"pipe", "scope", "start", "startup", "clock", "edition", "source_order", "unique_rows", "shards.first", "shards.count"}

// PinsAt returns pins with which any job is read as if it had begun while a format was in force.
func PinsAt(format uint32) (pins []job.Pinned) {
	for _, name := range lists.SortedKeys(migrate.Versions()) {
		had := lists.Filter(migrate.Versions()[name], func(v migrate.Version) bool { return v.Format <= format })
		if len(had) > 0 && !slices.Contains(ofSomeJobs, name) {
			pins = append(pins, job.Pinned{Name: name, Version: had[len(had)-1].Version})
		}
	}
	return pins
}
