package main

import (
	"strings"
	"testing"
)

func TestRunPrintsAnyStageAndTellsWhichRowsAStageLeavesOut(t *testing.T) {
	dir := files(t, map[string]string{"in.jsonl": `{"k":"a","ts":0,"v":0}` + "\n" + `{"k":"b","ts":0,"v":2}` + "\n", "job.yaml": `
name: shares
stages:
  sums:
    sources: [{topic: in, format: json, time: {field: ts, unit: ms}, key: [k], aggregates: {v: sum(v)}}]
    window: {tumbling: 1s}
sources: [{stage: sums, aggregates: {share: "max(6 / v)"}}]
`})
	const leftOut = `watershed: the last stage leaves out 1 row: k="a" in the window that ends at 1970-01-01T00:00:01Z: `
	for _, c := range []struct {
		flag, out, says string
		status          int
	}{
		{"--allow-skipped", `"share":3}`, leftOut, 0},
		{"--any-order", `"share":3}`, "the last stage has dropped rows", 1},
		{"--stage=sums", `"key":{"k":"b"},"v":2}`, "", 0},
		{"--stage=sum", "", `--stage "sum": want one of the job's stages: sums`, 2},
	} {
		out, stderr, status := watershed(t, "run", "--job", dir+"/job.yaml", "--input", "in="+dir+"/in.jsonl", c.flag)
		if status != c.status || !strings.Contains(string(out), c.out) || !strings.Contains(stderr, c.says) || c.says == "" && stderr != "" {
			t.Errorf("%s: status %d, %s%s", c.flag, status, out, stderr)
		}
	}
}
