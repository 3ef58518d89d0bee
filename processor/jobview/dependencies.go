package jobview

import (
	"fmt"

	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// Dependency is a view that a job reads, or a job that reads it.
type Dependency struct {
	Job   string `json:"job"`
	State string `json:"state"` // as in watershedv1.Dependency
}

func newDependency(d *watershedv1.Dependency) Dependency { return Dependency{d.GetJob(), d.GetState()} }

// ReadNote says what has become of a view that the job reads, or is "".
func (d Dependency) ReadNote() string {
	if d.State == "current" || d.State == "unknown" {
		return ""
	}
	return d.State + " since"
}

// ReaderNote is ReadNote for a job that reads this one.
func (d Dependency) ReaderNote() string {
	if d.State == "current" || d.State == "unknown" {
		return ""
	}
	return "has an earlier definition"
}

// DependencyLines draws the views that the job reads above it, and its readers below it.
func (j Job) DependencyLines() (lines []string) {
	if len(j.Reads)+len(j.ReadBy) == 0 {
		return nil
	}
	noted := func(name, note string) string {
		if note == "" {
			return name
		}
		return name + " (" + note + ")"
	}
	for i, d := range j.Reads {
		corner := "├─ "
		if i == 0 {
			corner = "┌─ "
		}
		lines = append(lines, corner+"reads "+noted(d.Job, d.ReadNote()))
	}
	lines = append(lines, j.Name)
	for i, d := range j.ReadBy {
		corner := "├─ "
		if i == len(j.ReadBy)-1 {
			corner = "└─ "
		}
		lines = append(lines, corner+"read by "+noted(d.Job, d.ReaderNote()))
	}
	return lines
}

// outdated warns of the views whose earlier definitions the job keeps.
func (j Job) outdated() (warnings []string) {
	for _, d := range j.Reads {
		if d.State == "changed" {
			warnings = append(warnings, fmt.Sprintf("%s has changed, and this job keeps its earlier definition: to follow it, apply this job again with --replace", d.Job))
		}
	}
	return warnings
}
