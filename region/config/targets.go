package config

import (
	"errors"
	"fmt"
	"net/url"
	"path/filepath"
	"strings"

	"github.com/watershed-db/watershed/internal/objects"
)

// Targets are the places outside Kafka that jobs may send rows to. A job names one of them and never an address, so that
// the right to apply a job is not the right to make nodes call any host, or write to any folder.
type Targets struct {
	Postgres []PostgresTarget `yaml:"postgres,omitempty"`
	Files    []FilesTarget    `yaml:"files,omitempty"`
	Webhook  []WebhookTarget  `yaml:"webhook,omitempty"`
}

// PostgresTarget is a database.
type PostgresTarget struct {
	Name string `yaml:"name"`
	DSN  string `yaml:"dsn"` // the name of a secret
}

// FilesTarget is a folder, or a place in a bucket.
type FilesTarget struct {
	Name string `yaml:"name"`
	URL  string `yaml:"url"` // an absolute path, or s3://BUCKET/PREFIX?endpoint=http://HOST:PORT&region=NAME
}

// WebhookTarget is an HTTP endpoint.
type WebhookTarget struct {
	Name          string `yaml:"name"`
	URL           string `yaml:"url"`                     // the URL, or the name of a secret that holds it
	Authorization string `yaml:"authorization,omitempty"` // the name of a secret: the value of that header
	SigningKey    string `yaml:"signing_key,omitempty"`   // the name of a secret
}

// Add adds a target that is given as KIND:NAME=PLACE. Its error never repeats the place, which may hold a secret.
func (t *Targets) Add(text string) error {
	kind, rest, _ := strings.Cut(text, ":")
	name, place, _ := strings.Cut(rest, "=")
	switch {
	case place == "":
		return errors.New("want KIND:NAME=PLACE, such as files:lake=./lake")
	case kind == "postgres":
		t.Postgres = append(t.Postgres, PostgresTarget{Name: name, DSN: place})
	case kind == "files":
		if !strings.Contains(place, "://") {
			var err error
			if place, err = filepath.Abs(place); err != nil {
				return err
			}
		}
		t.Files = append(t.Files, FilesTarget{Name: name, URL: place})
	case kind == "webhook":
		t.Webhook = append(t.Webhook, WebhookTarget{Name: name, URL: place})
	default:
		return errors.New("want KIND:NAME=PLACE, where KIND is postgres, files or webhook")
	}
	var k checker
	if k.targets(*t); len(k.list) > 0 {
		p := k.list[0]
		return fmt.Errorf("its %s %s; expected %s", p.path[strings.LastIndexByte(p.path, '.')+1:], p.what, p.expected)
	}
	return nil
}

// targets checks the targets. No message repeats a place: it may hold a secret.
func (k *checker) targets(t Targets) {
	const secret = "env:NAME or file:PATH"
	seen := map[string]bool{}
	named := func(kind string, i int, name string) (at string) {
		at = fmt.Sprintf("targets.%s[%d]", kind, i)
		k.name(at+".name", name)
		k.refuse(seen[kind+" "+name], at+".name", "each name once", "is %q again", name)
		seen[kind+" "+name] = true
		return at
	}
	for i, p := range t.Postgres {
		k.refuse(!namesSecret(p.DSN), named("postgres", i, p.Name)+".dsn", secret, "is not the name of a secret")
	}
	for i, f := range t.Files {
		at := named("files", i, f.Name)
		if !filepath.IsAbs(f.URL) {
			_, err := objects.ParseLocation(f.URL)
			k.refuse(err != nil, at+".url", "an absolute path, or s3://BUCKET/PREFIX without credentials", "is no folder, and %v", err)
		}
	}
	for i, w := range t.Webhook {
		at := named("webhook", i, w.Name)
		u, err := url.Parse(w.URL)
		plain := err == nil && (u.Scheme == "http" || u.Scheme == "https") && u.Host != "" && u.User == nil
		k.refuse(!plain && !namesSecret(w.URL), at+".url", "https://HOST/PATH without a password, or "+secret, "is neither a URL nor the name of a secret")
		k.refuse(w.Authorization != "" && !namesSecret(w.Authorization), at+".authorization", secret, "is not the name of a secret")
		k.refuse(w.SigningKey != "" && !namesSecret(w.SigningKey), at+".signing_key", secret, "is not the name of a secret")
	}
}

func namesSecret(s string) bool {
	scheme, at, _ := strings.Cut(s, ":")
	return (scheme == "env" || scheme == "file") && at != ""
}
