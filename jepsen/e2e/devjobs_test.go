package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const editedJob = `name: %s
sources: [{topic: %s, format: json, time: {field: ts, unit: ms}, key: [who], aggregates: {%s: count()}}]
window: {global: true}
`

// The loop of somebody who tries things: a further job while dev runs, an edited one at its next start, and edits while it runs.
func TestDevMakesLaterTopicsAndReplacesAnEditedJob(t *testing.T) {
	t.Parallel()
	dir, input := filepath.Join(t.TempDir(), "data"), filepath.Join(t.TempDir(), "in.jsonl")
	noError(t, os.WriteFile(input, []byte(`{"ts":1,"who":"a"}`+"\n"), 0o600))
	d := startDev(t, dir, "--regions", east, "--nodes", "1", "--shards", "1", "--partitions", "1")
	counts := func(job, want string) {
		t.Helper()
		await(t, settleWithin, "the row of "+job, func() (bool, string) {
			r := watershed(t, nil, append([]string{"query", job, "--output", "jsonl"}, d.endpoint(east)...)...)
			return strings.Contains(string(r.stdout), want), string(r.stdout) + string(r.stderr)
		})
	}
	must(t, append([]string{"job", "apply", writeJob(t, fmt.Sprintf(editedJob, "first", "one", "n"))}, d.endpoint(east)...)...)
	must(t, "produce", "one", input, "--data", dir)
	counts("first", `"n":1`)

	must(t, append([]string{"job", "apply", writeJob(t, fmt.Sprintf(editedJob, "second", "two", "n"))}, d.endpoint(east)...)...)
	await(t, settleWithin, "the topic of a job that nobody produces to through dev", func() (bool, string) {
		r := watershed(t, nil, "produce", "two", input, "--kafka", d.Regions[east].Kafka[0])
		return r.status == 0, string(r.stderr)
	})
	d.stop()

	edited := writeJob(t, fmt.Sprintf(editedJob, "first", "one", "events"))
	d.start("--job", edited)
	counts("first", `"events":1`)

	noError(t, os.WriteFile(edited, fmt.Appendf(nil, editedJob, "first", "one", "who"), 0o600))
	await(t, settleWithin, "a message about the wrong file", func() (bool, string) {
		return strings.Contains(d.output.String(), "is not applied, and what ran before runs on"), d.output.String()
	})
	counts("first", `"events":1`)
	noError(t, os.WriteFile(edited, fmt.Appendf(nil, editedJob, "first", "one", "saved"), 0o600))
	counts("first", `"saved":1`)
	d.stop()

	d.start("--job", writeJob(t, fmt.Sprintf(editedJob, "first", "one", "anew")), "--replace")
	counts("first", `"anew":1`)
	if shown := must(t, append([]string{"job", "show", "first"}, d.endpoint(east)...)...); strings.Contains(string(shown), "generations") {
		t.Errorf("--replace has kept the job: %s", shown)
	}
}
