package nemesis

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/watershed-db/watershed/jepsen/internal/stage"
)

var trim = Kind{Name: "trim", About: "a region is down while its broker deletes the events that are archived",
	harm: kills, Needs: Archives, weight: 4,
	alone: true, takes: oneRegion, plan: (*planner).oneRegion, play: playTrim}

// playTrim leaves the region's sources, its later replays and the audit with records that only the archive has.
func playTrim(a *act) error {
	r := a.hit()[0].Region
	start := a.keepDown(r.Nodes)
	r.Nodes.Kill()
	a.last()
	var deleted int64
	for topic, input := range a.stage.Inputs() {
		for partition, offset := range archived(filepath.Join(a.stage.Dir, stage.ArchiveFolder, r.Name, topic)) {
			if err := input.Trim(a.ctx, r.Name, partition, offset); err != nil {
				return errors.Join(err, start())
			}
			deleted += offset
		}
	}
	a.saw(deleted > 0, "%d records are only in the archive", deleted)
	return start()
}

// archived returns where the last file of each partition begins, in the folder of a topic (docs/operations/archive.md, "The files").
func archived(folder string) map[int]int64 {
	offsets := map[int]int64{}
	names, _ := fs.Glob(os.DirFS(folder), "*/*/*.parquet") // the pattern is well formed
	for _, name := range names {
		_, name, _ = strings.Cut(name, "/") // the topic's id
		var partition int
		var from int64
		if _, err := fmt.Sscanf(name, "%d/%d.parquet", &partition, &from); err == nil {
			offsets[partition] = max(offsets[partition], from)
		}
	}
	return offsets
}
