package parity

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/watershed-db/watershed/jepsen/internal/scenario"
)

// A recording is a text file. Its first line identifies the scenario. Each other line is a record: topic, pause, key and value, with tabs
// between them.

// ErrNotRecorded says that a scenario has no recording, or has changed since it was recorded.
var ErrNotRecorded = errors.New("no current recording of Flink's output")

func recordingPath(dir string, s *scenario.Scenario) string {
	return filepath.Join(dir, fmt.Sprintf("seed-%03d.tsv", s.Seed))
}

func recordingHeader(s *scenario.Scenario) string {
	return fmt.Sprintf("# %s, scenario %s\n", s.Kind, s.Digest())
}

// SaveRecording writes the records of a scenario's sinks to its file in dir.
func SaveRecording(dir string, s *scenario.Scenario, output Output) error {
	var text strings.Builder
	text.WriteString(recordingHeader(s))
	for _, sink := range s.Sinks {
		for _, record := range output[sink.Name] {
			fmt.Fprintf(&text, "%s\t%d\t%s\t%s\n", sink.Name, record.Pause, record.Key, record.Value)
		}
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	return os.WriteFile(recordingPath(dir, s), []byte(text.String()), 0o644)
}

// LoadRecording reads what SaveRecording has written.
func LoadRecording(dir string, s *scenario.Scenario) (Output, error) {
	path := recordingPath(dir, s)
	text, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	lines, current := strings.CutPrefix(string(text), recordingHeader(s))
	if !current {
		return nil, fmt.Errorf("%s: %w", path, ErrNotRecorded)
	}
	output := Output{}
	for line := range strings.Lines(lines) {
		fields := strings.Split(strings.TrimSuffix(line, "\n"), "\t")
		if len(fields) != 4 {
			return nil, fmt.Errorf("%s: %q does not have four fields", path, line)
		}
		pause, err := strconv.Atoi(fields[1])
		if err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
		output[fields[0]] = append(output[fields[0]], Record{Pause: pause, Key: fields[2], Value: fields[3]})
	}
	return output, nil
}
