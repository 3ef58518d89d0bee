package main

import (
	"bytes"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func TestWrongCommandLinesAreExplainedWithoutTheirSecrets(t *testing.T) {
	const good = "commit --once --files . --catalog http://127.0.0.1:1 --table a.b "
	for line, words := range map[string]string{
		"commit":                           "either --files or --archive",
		good + "--archive .":               "either --files or --archive",
		good + "--topic t":                 "--topic needs --archive",
		good + "--table rides":             "want NAMESPACE.NAME",
		good + "--catalog localhost":       "must be a URL",
		good + "--catalog http://u:hush@h": "no user or password",
		good + "--property token=hush":     "give --secret token=file:PATH",
		good + "--property hush":           "NAME=VALUE",
		good + "--secret token=hush":       "not the secret itself",
		good + "--every 0s":                "above 0",
		"view":                             "give --files and --table",
	} {
		var said bytes.Buffer
		if status := execute(t.Context(), strings.Fields(line), &said, &said); status != 2 || !strings.Contains(said.String(), words) || strings.Contains(said.String(), "hush") {
			t.Errorf("%s: status %d: %s", line, status, &said)
		}
	}
}

func TestAPathThatIsNoSinkOfParquetIsRefused(t *testing.T) {
	w := newWorld(t, "--files", t.TempDir())
	w.refuses("--files or --archive must exist", "--files", filepath.Join(w.url, "unmounted"))
	w.refuses("parse as URL syntax", "--files", filepath.Join(w.url, "100%"))
	w.refuses("no files sink has written")
	w.put("_watershed/schema.json", []byte(`{"version":1,"format":"jsonl"}`))
	w.refuses("table needs parquet")
}

// The unit, the manifest and the page name flags, which no other test gives to the program.
func TestTheFlagsOfTheManualAndOfDeployExist(t *testing.T) {
	for _, name := range []string{"docs/guides/iceberg.md", "deploy/watershed-iceberg@.service", "deploy/watershed-iceberg.yaml"} {
		text, err := os.ReadFile(filepath.Join(root, name))
		must(t, err)
		text = regexp.MustCompile(`(?m)^(watershed|sudo|python3) .*`).ReplaceAll(text, nil)
		flags := regexp.MustCompile(`--([a-z][a-z-]+)`).FindAllSubmatch(text, -1)
		for _, f := range flags {
			if name := string(f[1]); name != "help" && newCommit().Flags().Lookup(name) == nil {
				t.Errorf("there is no flag --%s", name)
			}
		}
		if len(flags) == 0 {
			t.Errorf("%s has no flags", name)
		}
	}
}
