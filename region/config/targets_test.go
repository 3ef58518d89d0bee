package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestTargets(t *testing.T) {
	for text, want := range map[string]string{
		"postgres:db=env:DSN":               "{[{db env:DSN}] [] [{hook env:URL  }]}",
		"files:lake=/srv/a=b":               "{lake /srv/a=b}",
		"files:lake=s3://b/p?region=r":      "{lake s3://b/p?region=r}",
		"webhook:other=https://h/p":         "{other https://h/p  }",
		"postgres:db=postgres://u:hush@h/d": "its dsn is not the name of a secret",
		"files:lake=s3://key:hush@b/p":      "credentials do not belong",
		"files:lake=gs://b":                 "its url is no folder",
		"webhook:other=https://u:hush@h/p":  "without a password",
		"webhook:other=ftp://h/hush":        "its url is neither",
		"webhook:hook=https://h/p":          `its name is "hook" again`,
		"webhook:a b=https://h/p":           `its name is "a b"`,
		"lake=./lake":                       "want KIND:NAME=PLACE",
		"https://h/p?token=hush":            "KIND is postgres, files or webhook",
	} {
		targets := Targets{Webhook: []WebhookTarget{{Name: "hook", URL: "env:URL"}}}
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
