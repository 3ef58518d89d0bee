package bounded

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/recordformat"
	"github.com/watershed-db/watershed/log/file"
	"github.com/watershed-db/watershed/processor/plan"
)

// DefaultRegion is the region of an input that does not name one.
const DefaultRegion crdt.RegionID = "local"

// Stdin is the file name that stands for standard input.
const Stdin = file.Stdin

// ErrInputs is wrapped by errors about inputs that do not fit the job or each other.
var ErrInputs = errors.New("the inputs don't match the job's sources")

// Input is one partition of a topic.
type Input struct {
	Region crdt.RegionID
	Topic  string
	File   string // path or Stdin; gzip and zstd files are unpacked
}

// ParseInput reads [REGION/]TOPIC=FILE.
func ParseInput(s string) (Input, error) {
	name, file, ok := strings.Cut(s, "=")
	if !ok || name == "" || file == "" {
		return Input{}, fmt.Errorf("input %q: want [REGION/]TOPIC=FILE", s)
	}
	in := Input{Region: DefaultRegion, Topic: name, File: file}
	if region, topic, ok := strings.Cut(name, "/"); ok {
		in.Region, in.Topic = crdt.RegionID(region), topic
		if err := in.Region.Validate(); err != nil {
			return Input{}, fmt.Errorf("input %q: %w", s, err)
		}
	}
	if in.Topic == "" || len(in.Topic) > crdt.MaxTopic {
		return Input{}, fmt.Errorf("input %q: the topic name must have 1 to %d bytes", s, crdt.MaxTopic)
	}
	return in, nil
}

// part is one partition and the sources that read it: one for each of the job's inputs over its topic.
type part struct {
	Input
	number  int // position among the inputs given, from 0
	sources []crdt.Source
	format  recordformat.Format
	// diagnostics has an entry for each source, once the file is read.
	diagnostics []*diagnostics
}

// partsOf numbers the partitions of each region's topics in the order given, and assigns each the sources that read it.
func partsOf(stage *plan.Stage, inputs []Input) ([]part, error) {
	type topic struct {
		region crdt.RegionID
		name   string
	}
	partitions := make(map[topic]int32)
	sources := stage.Plan.Sources()
	fed := lists.Map(sources, func(in plan.Input) bool { return in.Clock || in.Tallies }) // the rows need neither
	stdin := false
	parts := make([]part, 0, len(inputs))
	for n, in := range inputs {
		if in.Region != inputs[0].Region && stage.Plan.Scope.Regional {
			return nil, fmt.Errorf("the inputs are from regions %s and %s, but the job's setting `scope: region` keeps the results of each region separate: run it once for each region", inputs[0].Region, in.Region)
		}
		if in.File == Stdin && stdin {
			return nil, fmt.Errorf("%w: standard input is given twice", ErrInputs)
		}
		stdin = stdin || in.File == Stdin
		t := topic{in.Region, in.Topic}
		p := part{Input: in, number: n}
		for i := range sources {
			talliesTable := sources[i].Tallies && sources[i].Envelope == plan.DebeziumWithDeletes && stage.IsLast()
			if sources[i].Clock || talliesTable || (sources[i].Topic != in.Topic && sources[i].CopyOf != in.Topic) {
				continue
			}
			if f := sources[i].Format; p.format != 0 && p.format != f {
				return nil, fmt.Errorf("%w: topic %s has the format %s in one source and %s in another, but its input file is parsed only once: give both sources the same `format`", ErrInputs, in.Topic, p.format, f)
			}
			if p.sources != nil && !sources[p.sources[0].Input].CSV.Equal(&sources[i].CSV) {
				return nil, fmt.Errorf("%w: topic %s has two sources with different csv options, but its input file is parsed only once: give both the same `csv` settings", ErrInputs, in.Topic)
			}
			p.format, fed[i] = sources[i].Format, true
			p.sources = append(p.sources, crdt.Source{Input: uint16(i), Region: in.Region, Topic: in.Topic,
				Partition: partitions[t]})
		}
		if p.sources == nil {
			return nil, fmt.Errorf("%w: the job has no source that reads topic %q", ErrInputs, in.Topic)
		}
		partitions[t]++
		parts = append(parts, p)
	}
	if i := slices.Index(fed, false); i >= 0 {
		return nil, fmt.Errorf("%w: the source that reads topic %q has no --input", ErrInputs, cmp.Or(sources[i].CopyOf, sources[i].Topic))
	}
	return parts, nil
}
