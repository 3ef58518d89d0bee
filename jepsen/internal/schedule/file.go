package schedule

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"
)

// Bounds on a schedule from a file.
const (
	maxFile   = 1 << 20
	maxLength = 7 * 24 * time.Hour // for virtual time
)

// Limits of a Size.
const MaxJobs, MaxPartitions = 500, 1024

// UsualLength is the length of schedules, unless a flag or a file names another.
const UsualLength = 20 * time.Second

// Usual is the size of most schedules, and of a file that names none.
var Usual = Size{Shards: 2, Partitions: 2, Jobs: 5, Sinks: 1, Rate: 40, Value: 100, Speed: 1}

// Read reads a schedule's file.
func Read(name string) (Schedule, error) {
	f, err := os.Open(name)
	if err != nil {
		return Schedule{}, err
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, maxFile+1))
	if err != nil {
		return Schedule{}, err
	}
	s, err := Parse(text)
	if err != nil {
		return s, fmt.Errorf("%s: %w", name, err)
	}
	return s, nil
}

// Parse reads a schedule. It does not know the names of faults and workloads.
func Parse(text []byte) (Schedule, error) {
	s := Schedule{Size: Usual, Length: UsualLength}
	if len(text) > maxFile {
		return s, fmt.Errorf("it has more than %d bytes", maxFile)
	}
	d := yaml.NewDecoder(bytes.NewReader(text))
	d.KnownFields(true)
	var wrong *yaml.TypeError
	switch err := d.Decode(&s); {
	case errors.Is(err, io.EOF):
		return s, errors.New("it is empty: --print writes a schedule to begin with")
	case errors.As(err, &wrong):
		return s, errors.New(strings.Join(wrong.Errors, "; "))
	case err != nil:
		return s, err
	}
	slices.SortStableFunc(s.Steps, func(a, b Step) int { return cmp.Compare(a.At, b.At) })
	return s, s.check()
}

func (s Schedule) check() error {
	errs := []error{s.Topology.Check(), within("latency", s.Latency, 0, time.Second), within("flush", s.Flush, 0, time.Second),
		within("length", s.Length, 0, maxLength),
		within("shards", s.Size.Shards, 1, 64), within("partitions", s.Size.Partitions, 1, MaxPartitions), within("jobs", s.Size.Jobs, 1, MaxJobs),
		within("rate", s.Size.Rate, 1, 100_000), within("value", s.Size.Value, 1, 250_000), within("speed", s.Size.Speed, 1, 100_000),
		within("sinks", s.Size.Sinks, 1, 2), within("parallelism", s.Size.Parallelism, 0, 64),
		emptyOr("forms", s.Forms, DefaultForms), emptyOr("timeouts", s.Timeouts, InitTimeouts)}
	if len(s.Workloads) == 0 {
		errs = append(errs, errors.New("it names no workloads: --help lists them"))
	}
	errs = append(errs, CheckServers(s.Servers))
	for _, step := range s.Steps {
		errs = append(errs, within("at", step.At, 0, maxLength), within("for", step.For, 0, maxLength))
	}
	return cmp.Or(errs...)
}

// CheckServers refuses names that are not those of Servers.
func CheckServers(names []string) error {
	for i, name := range names {
		if !slices.Contains(Servers, name) || slices.Contains(names[:i], name) {
			return fmt.Errorf("server %.32q is unknown, or named twice: take %s", name, strings.Join(Servers, ", "))
		}
	}
	return nil
}

func within[T int | time.Duration](field string, value, least, most T) error {
	if value < least || value > most {
		return fmt.Errorf("%s is %v: take %v to %v", field, value, least, most)
	}
	return nil
}

func emptyOr(field, value, only string) error {
	if value != "" && value != only {
		return fmt.Errorf("%s is %.32q: take %s, or leave it out", field, value, only)
	}
	return nil
}

// String returns the schedule as its file.
func (s Schedule) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "seed: %d\ntopology: %s\nlatency: %s\nflush: %s\nservers: [%s]\nworkloads: [%s]\n", s.Seed, s.Topology, s.Latency, s.Flush,
		strings.Join(s.Servers, ", "), strings.Join(s.Workloads, ", "))
	if s.Recording != "" {
		fmt.Fprintf(&b, "recording: %s\n", s.Recording)
	}
	if s.Forms != "" {
		fmt.Fprintf(&b, "forms: %s\n", s.Forms)
	}
	if s.Timeouts != "" {
		fmt.Fprintf(&b, "timeouts: %s\n", s.Timeouts)
	}
	fmt.Fprintf(&b, "size: {shards: %d, partitions: %d, jobs: %d, sinks: %d, rate: %d, value: %d, speed: %d", s.Size.Shards,
		s.Size.Partitions, s.Size.Jobs, s.Size.Sinks, s.Size.Rate, s.Size.Value, s.Size.Speed)
	if s.Size.Parallelism > 0 {
		fmt.Fprintf(&b, ", parallelism: %d", s.Size.Parallelism)
	}
	fmt.Fprintf(&b, "}\nlength: %s\nsteps:\n", s.Length)
	for _, step := range s.Steps {
		fmt.Fprintf(&b, "  - %s\n", step)
	}
	return b.String()
}

// String returns the step as its line of a file.
func (s Step) String() string {
	text := fmt.Sprintf("{at: %s, fault: %s", s.At, s.Fault)
	if len(s.On) > 0 {
		text += ", on: [" + strings.Join(s.On, ", ") + "]"
	}
	if len(s.To) > 0 {
		text += ", to: [" + strings.Join(s.To, ", ") + "]"
	}
	if s.For > 0 {
		text += ", for: " + s.For.String()
	}
	if s.By != "" {
		text += ", by: " + s.By
	}
	if s.Beside {
		text += ", beside: true"
	}
	return text + "}"
}
