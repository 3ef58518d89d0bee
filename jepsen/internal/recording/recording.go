// Package recording keeps a play of a released build that was killed under load, so that the simulator can continue it with the
// present build. jepsen/recordings/README.md describes the whole.
package recording

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/watershed-db/watershed/jepsen/internal/journal"
	"github.com/watershed-db/watershed/jepsen/internal/schedule"
	"github.com/watershed-db/watershed/jepsen/internal/tarball"
)

// Manifest is what a play must know beside the files of the nodes, brokers and sinks.
type Manifest struct {
	Format   int               `json:"format"` // that was in force
	Schedule schedule.Schedule `json:"schedule"`

	Start  time.Time       `json:"start"` // of the journal, from which the other times count
	Killed time.Duration   `json:"killed"`
	Ended  time.Duration   `json:"ended"` // when the last client had given up
	Faults []journal.Fault `json:"faults"`

	// Addresses has the ports of each node, in the order in which it reserves them. Nodes store them.
	Addresses map[string][]string `json:"addresses"`
	// Memories has what the workloads' clients have done and seen, by the names of stage.Remember.
	Memories map[string]json.RawMessage `json:"memories"`
}

const manifestFile = "recording.json"

// Write leaves the manifest in a play's folder.
func (m *Manifest) Write(dir string) error {
	text, err := json.Marshal(m)
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, manifestFile), text, 0o644)
}

// Read returns the manifest in a play's folder.
func Read(dir string) (*Manifest, error) {
	text, err := os.ReadFile(filepath.Join(dir, manifestFile))
	if err != nil {
		return nil, err
	}
	m := new(Manifest)
	return m, json.Unmarshal(text, m)
}

// Continued returns a schedule with the deployment and the workloads of the recording.
func (m *Manifest) Continued(s schedule.Schedule) schedule.Schedule {
	r := m.Schedule
	s.Topology, s.Servers, s.Workloads, s.Size, s.Forms, s.Timeouts = r.Topology, r.Servers, r.Workloads, r.Size, r.Forms, r.Timeouts
	return s
}

// Check refuses a schedule that can't continue the recording.
func (m *Manifest) Check(s schedule.Schedule) error {
	if want := m.Continued(s); want.String() != s.String() {
		return fmt.Errorf("recording %s has another deployment or other workloads; write:\n%s", s.Recording, want)
	}
	return nil
}

// Pack makes an archive of a play's folder. It first removes the files that each play writes for itself.
func Pack(dir, archive string) error {
	var errs []error
	for _, pattern := range []string{"result.json", "*/node.yaml", "*/mirror.yaml", "kept"} {
		names, _ := filepath.Glob(filepath.Join(dir, pattern)) // the patterns are well formed
		for _, name := range names {
			errs = append(errs, os.RemoveAll(name))
		}
	}
	return errors.Join(errors.Join(errs...), os.MkdirAll(filepath.Dir(archive), 0o755), tarball.Pack(dir, archive))
}

// Recording is an archive and its manifest.
type Recording struct {
	Name string // as schedules have it
	*Manifest
	archive string
}

// Unpack writes the recording's files into a play's folder.
func (r Recording) Unpack(dir string) error { return tarball.Unpack(r.archive, dir) }

// List returns the recordings in a folder, in the order of their names. It unpacks them in temp.
func List(folder, temp string) ([]Recording, error) {
	entries, err := os.ReadDir(folder)
	if err != nil {
		return nil, err
	}
	var all []Recording
	for _, entry := range entries {
		name, is := strings.CutSuffix(entry.Name(), tarball.Extension)
		if !is {
			continue
		}
		r, dir := Recording{Name: name, archive: filepath.Join(folder, entry.Name())}, filepath.Join(temp, name)
		if err = r.Unpack(dir); err == nil {
			r.Manifest, err = Read(dir)
		}
		if err = errors.Join(err, os.RemoveAll(dir)); err != nil {
			return nil, fmt.Errorf("%s: %w", r.archive, err)
		}
		all = append(all, r)
	}
	if len(all) == 0 {
		return nil, fmt.Errorf("%s has no recording: take a release's folder in jepsen/recordings", folder)
	}
	return all, nil
}
