package config

import (
	"fmt"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/watershed-db/watershed/internal/sinks"
)

func TestSinkTargetsAreParsedAndInlineCredentialsRefused(t *testing.T) {
	for text, want := range map[string]string{
		"postgres:db=env:DSN":               "map[postgres:[{db map[dsn:env:DSN]}] webhook:[{hook map[url:env:URL]}]]",
		"files:lake=/srv/a=b":               "{lake map[url:/srv/a=b]}",
		"files:lake=s3://b/p?region=r":      "{lake map[url:s3://b/p?region=r]}",
		"webhook:other=https://h/p":         "{other map[url:https://h/p]}",
		"postgres:db=postgres://u:hush@h/d": "its dsn is not the name of a secret",
		"files:lake=s3://key:hush@b/p":      "must not contain credentials",
		"files:lake=gs://b":                 "its url is not a directory",
		"webhook:other=https://u:hush@h/p":  "without a password",
		"webhook:other=ftp://h/hush":        "its url is neither",
		"webhook:hook=https://h/p":          `its name repeats "hook"`,
		"webhook:a b=https://h/p":           `its name is "a b"`,
		"lake=./lake":                       "want KIND:NAME=PLACE",
		"https://h/p?token=hush":            "where KIND is postgres, files",
	} {
		targets := Targets{"webhook": {{"hook", sinks.Target{"url": "env:URL"}}}}
		err := targets.Add(text)
		got := fmt.Sprint(targets)
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, want) || strings.Contains(got, "hush") {
			t.Errorf("%s: %s, want %s", text, got, want)
		}
	}
}

// Older builds read the files that dev writes.
func TestTargetsAreWrittenAsTheyAreRead(t *testing.T) {
	const text = `targets:
    postgres:
        - name: "no"
          dsn: env:DSN
    files:
        - name: "1"
          url: /srv/lake
    webhook:
        - name: a
          url: https://h/a
        - name: b
          url: env:URL
          authorization: env:AUTH
          signing_key: env:KEY
`
	c, err := Parse("n.yaml", []byte(small+text))
	if err != nil {
		t.Fatal(err)
	}
	if out, err := yaml.Marshal(c); err != nil || !strings.Contains(string(out), text) {
		t.Errorf("written is\n%s%v", out, err)
	}
}
