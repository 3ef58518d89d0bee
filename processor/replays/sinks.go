package replays

import watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"

// SinkChanges lists the sinks that a file adds to a running job, and those that it removes.
type SinkChanges struct {
	Added   []string `json:"added_sinks,omitempty"`
	Removed []string `json:"removed_sinks,omitempty"`
}

// SinkChangesOf returns those of an answer, which may have none.
func SinkChangesOf(m *watershedv1.SinkChanges) SinkChanges {
	return SinkChanges{Added: m.GetAdded(), Removed: m.GetRemoved()}
}

// Lines returns a line for each sink.
func (c SinkChanges) Lines() (lines []string) {
	for _, sink := range c.Added {
		lines = append(lines, "adds the sink "+sink)
	}
	for _, sink := range c.Removed {
		lines = append(lines, "removes the sink "+sink)
	}
	return lines
}
