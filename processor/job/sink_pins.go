package job

import (
	"strings"

	"github.com/watershed-db/watershed/internal/sinks"
)

// SinkPins returns the first versions of those of the job's Builtins that its sinks need.
func (j *Job) SinkPins() (pins []Pinned) {
	for _, p := range j.Builtins() {
		if strings.HasPrefix(p.Name, sinks.PinPrefix) {
			pins = append(pins, Pinned{p.Name, 1})
		}
	}
	return pins
}
