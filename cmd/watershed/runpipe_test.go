package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestRunPrintsWhatAPipesSelectWrites(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"p.yaml": `{name: p, from: {topic: in, format: json, where: "n > 0"}, select: {n: n, part: "div(12, n - 1)"}, to: {topic: out}}`,
		"p.sql":  `CREATE SOURCE "in" (n INT) WITH (format = 'json'); CREATE SINK p WITH (kafka.topic = 'out') AS SELECT n, 12 / (n - 1) AS part FROM "in" WHERE n > 0;`,
		"f.yaml": `{name: p, from: {topic: in, format: json}, process: {call: a.b, version: 1, takes: {n: int}, gives: {m: int}}, to: {topic: out}}`,
		"in":     "{\"n\":7}\n{\"n\":0}\n{\"n\":1}\n{\"n\":3}\n",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	run := func(file string) (stdout []byte, stderr string, status int) {
		return watershed(t, "run", "--job", filepath.Join(dir, file), "--input", "in="+filepath.Join(dir, "in"), "--allow-skipped")
	}
	for _, file := range []string{"p.yaml", "p.sql"} {
		out, errs, status := run(file)
		if status != 0 || string(out) != "{\"n\":7,\"part\":2}\n{\"n\":3,\"part\":6}\n" || !strings.Contains(errs, "1 of 4 events is invalid") {
			t.Errorf("%s: status %d\n%s%s", file, status, out, errs)
		}
	}
	if _, errs, status := run("f.yaml"); status == 0 || !strings.Contains(errs, "watershed dev --pipe") {
		t.Errorf("a pipe with a function: status %d, %s", status, errs)
	}
}
