package sinks

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/jepsen/internal/stage"
	"github.com/watershed-db/watershed/jepsen/internal/stream"
	"github.com/watershed-db/watershed/jepsen/oracle"
)

// compareAside returns the records of side outputs that must not be there, and an error while some are missing.
func compareAside(got []stream.Record, want []oracle.Aside, logs []oracle.Partition) (wrong []string, missing error) {
	values := map[place][]byte{}
	for _, log := range logs {
		for _, r := range log.Records {
			values[place{sourceOf(log), r.Offset}] = r.Value
		}
	}
	wanted := map[string][]byte{}
	for _, a := range want {
		name := fmt.Sprintf("%s record %d of %s/%s/%d", a.Reason, a.Offset, a.Source.Region, a.Source.Topic, a.Source.Partition)
		wanted[name] = values[place{a.Source, a.Offset}]
	}
	lacking := maps.Clone(wanted)
	for _, r := range got {
		reason, _, _ := strings.Cut(r.Headers["reason"], ":")
		name := fmt.Sprintf("%s record %s of %s", reason, r.Headers["offset"], r.Headers["source"])
		_, first := lacking[name]
		switch value, ok := wanted[name]; {
		case !ok:
			wrong = append(wrong, fmt.Sprintf("the logs have no %s: %s", name, r))
		case !first:
			wrong = append(wrong, fmt.Sprintf("%s is there twice: %s", name, r))
		case !bytes.Equal(r.Value, value):
			wrong = append(wrong, fmt.Sprintf("%s is changed: %s", name, r))
		}
		delete(lacking, name)
	}
	if len(lacking) > 0 {
		missing = &stage.Mismatch{Summary: fmt.Sprintf("%d of %d records are missing", len(lacking), len(want)), Records: slices.Sorted(maps.Keys(lacking))}
	}
	return wrong, missing
}
