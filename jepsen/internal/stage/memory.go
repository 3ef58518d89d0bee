package stage

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/rand/v2"

	"github.com/watershed-db/watershed/jepsen/internal/verdict"
)

// DesignSeed returns the seed that decides the workloads' jobs. A play that continues a recording has the jobs of that one.
func (s *Stage) DesignSeed() uint64 {
	if s.Past != nil {
		return s.Past.Schedule.Seed
	}
	return s.Schedule.Seed
}

// Design is Random for the choices that end up in a job's file.
func (s *Stage) Design(purpose string) *rand.Rand { return randomFor(s.DesignSeed(), purpose) }

// Remember has a recording keep what get returns once the load has ended, as JSON. In a play that continues a recording, the first
// call with a name returns what that one has kept. All other calls return the zero value.
func Remember[T any](s *Stage, name string, get func() T) (recorded T) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.memories == nil {
		s.memories = map[string]func() any{}
	}
	_, again := s.memories[name]
	s.memories[name] = func() any { return get() }
	if s.Past == nil || again {
		return recorded
	}
	d := json.NewDecoder(bytes.NewReader(s.Past.Memories[name]))
	d.DisallowUnknownFields()
	if err := d.Decode(&recorded); err != nil {
		s.Verdicts.Undecided(verdict.Upgrade, fmt.Sprintf("the recording lacks %s (%v): record it again", name, err))
	}
	return recorded
}

// Memories returns all that a recording is to keep.
func (s *Stage) Memories() (_ map[string]json.RawMessage, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := map[string]json.RawMessage{}
	for name, get := range s.memories {
		if all[name], err = json.Marshal(get()); err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
	}
	return all, nil
}

// Creates reports whether a workload is to apply the file of a job or a table. That of a recording is not applied again, which would
// hide its loss. Creates fails if the recording has another file, since the checkers would expect other rows.
func (s *Stage) Creates(name, file string) (bool, error) {
	recorded := Remember(s, "the file of "+name, func() string { return file })
	if s.Past != nil && recorded != file {
		return false, fmt.Errorf("the file of %s has changed: record it again, as jepsen/recordings/README.md says", name)
	}
	return s.Past == nil, nil
}
