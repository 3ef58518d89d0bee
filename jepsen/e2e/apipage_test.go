package e2e

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/watershed-db/watershed/internal/leftout"
)

func TestTheAPIPagePrintsTheExamplesAsTheyAre(t *testing.T) {
	page := sections(t, "reference/api.md")
	for title, file := range map[string]string{"Go": "main.go", "Python": "main.py"} {
		program, err := os.ReadFile("../../examples/api/" + file)
		if err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(page[title], "```"+strings.ToLower(title)+"\n"+string(program)+"```") {
			t.Errorf("docs/reference/api.md does not print examples/api/%s as it is", file)
		}
	}
}

func TestTheAPIExamplesReadRowsAndWriteATable(t *testing.T) {
	t.Parallel()
	r, page := openPage(t, "reference/api.md", ""), sections(t, "reference/api.md")
	setup := shellBlock.FindAllStringSubmatch(page["Examples"], -1)
	devIn(t, r.dir, "", strings.Fields(strings.TrimPrefix(setup[0][1], "watershed dev --data ./try"))...)
	shell(t, r.dir, r.env, setup[1][1])
	exports, _, _ := strings.Cut(setup[1][1], "\n")
	env := append(r.env, strings.Split(strings.TrimSpace(shell(t, r.dir, r.env, exports+"\nenv | grep ^WATERSHED_")), "\n")...)
	env = append(env, "TMPDIR="+t.TempDir(), "no_proxy=*")

	events := strings.TrimSpace(shell(t, r.dir, env, "wc -l < examples/surge/ride-requests.jsonl"))
	await(t, settleWithin, "all events to be counted", func() (bool, string) {
		counted := 0
		for _, row := range cellRows(t, shell(t, r.dir, env, "watershed query surge")) {
			counted += row.Requests
		}
		return fmt.Sprint(counted) == events, fmt.Sprintf("%d of %s", counted, events)
	})
	want := ""
	for _, row := range cellRows(t, shell(t, r.dir, env, "watershed query surge --top 1 --by requests")) {
		want += fmt.Sprintln(row.Start.UnixMilli(), row.Key.Cell, row.Requests)
	}

	python, visits := cmp.Or(os.Getenv("WATERSHED_PYTHON"), "python3"), 0
	for _, language := range []string{"Go", "Python"} {
		t.Run(language, func(t *testing.T) {
			if language == "Python" && os.Getenv("WATERSHED_PYTHON") == "" && exec.Command(python, "-c", "import grpc, grpc_tools").Run() != nil {
				leftout.Skip(t, "the API from Python", "set WATERSHED_PYTHON to a Python with grpcio and grpcio-tools")
			}
			visits++
			commands := strings.ReplaceAll(shellBlock.FindStringSubmatch(page[language])[1], "python3", python)
			if said := shell(t, "../..", env, commands); !strings.HasSuffix(said, want+fmt.Sprintln("visits:", visits)) {
				t.Errorf("it prints\n%swant\n%svisits: %d", said, want, visits)
			}
		})
	}
}

// cellRow is a row of the job surge.
type cellRow struct {
	Start    time.Time `json:"window_start"`
	Key      struct{ Cell string }
	Requests int
}

func cellRows(t *testing.T, lines string) (rows []cellRow) {
	t.Helper()
	for line := range strings.Lines(lines) {
		var row cellRow
		if err := json.Unmarshal([]byte(line), &row); err != nil {
			t.Fatalf("%s: %v", line, err)
		}
		rows = append(rows, row)
	}
	return rows
}
