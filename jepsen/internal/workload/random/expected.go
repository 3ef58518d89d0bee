package random

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"time"

	"github.com/watershed-db/watershed/jepsen/internal/cluster"
	"github.com/watershed-db/watershed/proto/client"
)

// segment is the windows that end after a time, up to the next segment's, with the version of the job that serves them.
type segment struct {
	after   int64
	version int
}

// timeline is in order, and not empty.
type timeline []segment

// serving returns the version that serves the newest windows.
func (t timeline) serving() int { return t[len(t)-1].version }

// rowsOf returns those of a version's printed rows whose windows are in the segment with an index.
func (t timeline) rowsOf(index int, printed []byte) (kept []byte, _ error) {
	if len(t) == 1 {
		return printed, nil
	}
	upTo := int64(math.MaxInt64)
	if index+1 < len(t) {
		upTo = t[index+1].after
	}
	for line := range bytes.Lines(printed) {
		var window struct {
			End string `json:"window_end"`
		}
		err := json.Unmarshal(line, &window)
		end, ok := parseTime(window.End)
		if err != nil || !ok {
			return nil, fmt.Errorf("several versions serve the job, but row %s has no window", line)
		}
		if end.UnixMilli() > t[index].after && end.UnixMilli() <= upTo {
			kept = append(kept, line...)
		}
	}
	return kept, nil
}

// timeline returns which versions are to serve the job's windows.
func (j *job) timeline(ctx context.Context) (timeline, error) {
	c, err := j.stage.Cluster.Client(j.stage.Cluster.DataRegions()[0].Nodes)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	return j.timelineAt(ctx, c)
}

// timelineAt gives all windows to the serving version, since a replacement is at the earliest boundary or changes no row. Only a
// region's removal moves that boundary: a later version can't read the region's records, so their windows stay with the former one.
func (j *job) timelineAt(ctx context.Context, c *client.Client) (t timeline, _ error) {
	shown, err := c.ShowJobBriefly(ctx, j.name)
	if err != nil {
		return nil, err
	}
	lineage := shown.GetJob().GetLineage()
	if lineage.GetHeld() {
		return nil, errors.New("a switch is being decided")
	}
	segments := lineage.GetTimeline()
	if len(segments) == 0 {
		version, err := versionOf(shown.GetJob().GetSql())
		return timeline{{math.MinInt64, version}}, err
	}
	if !j.changesRows() || len(j.stage.Cluster.With(cluster.Removed)) == 0 {
		segments = segments[len(segments)-1:]
	}
	for i, s := range segments {
		if s.GetGeneration() == "" && i < len(segments)-1 { // retention has passed its windows, which must be older than all events
			continue
		}
		shown, err := c.ShowJobBriefly(ctx, s.GetGeneration())
		if err != nil {
			return nil, err
		}
		version, err := versionOf(shown.GetJob().GetSql())
		if err != nil {
			return nil, err
		}
		t = append(t, segment{s.GetAfterMs(), version})
	}
	return t, nil
}

// expected returns the rows that `watershed run` computes for a spec of the job from the logs of some regions.
func (j *job) expected(ctx context.Context, of *spec, regions []string) ([]row, error) {
	t, err := j.timeline(ctx)
	if err != nil {
		return nil, err
	}
	var all []byte
	for i, s := range t {
		printed, err := j.compute(ctx, of, s.version, regions)
		if err == nil {
			printed, err = t.rowsOf(i, printed)
		}
		if err != nil {
			return nil, err
		}
		all = append(all, printed...)
	}
	return j.parseRows(all)
}

// compute returns what `watershed run` prints for a version of a spec of the job.
func (j *job) compute(ctx context.Context, of *spec, version int, regions []string) ([]byte, error) {
	writersVersion, inputs := 0, j.inputs
	if writer := j.upstream; writer != nil {
		inputs, regions = writer.inputs, cluster.Names(j.stage.Cluster.LogRegions()) // each of its topics has the rows of all
		written, err := writer.timeline(ctx)
		if err != nil {
			return nil, err
		}
		writersVersion = written.serving() // its window is global, or its versions have the same rows
	}
	dir, err := os.MkdirTemp(j.stage.Dir, "oracle")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	file := filepath.Join(dir, j.name+".sql")
	args := []string{"run", "--job", file, "--memory", "512MiB", "--allow-skipped"}
	if j.clocked { // its rows end as they will be when no more enter or leave
		args = append(args, "--record-time", time.Now().Add(time.Hour).Format(time.RFC3339))
	}
	for _, input := range inputs {
		files, err := j.workload.inputs.files(dir, input, regions)
		if err != nil {
			return nil, err
		}
		args = append(args, files...)
	}
	if err := os.WriteFile(file, []byte(of.oracleFile(version, writersVersion)), 0o644); err != nil {
		return nil, err
	}
	return j.stage.Cluster.Command(ctx, nil, args...)
}
