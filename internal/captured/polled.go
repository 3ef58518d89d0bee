package captured

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
	"time"
	"unicode/utf8"
)

// This file has the options of the tables that are read whole from time to time: files, and lookup tables.

// Every is the option that says how often such a table is looked at.
const Every = "every"

// Interval returns the value of that option.
func (t Table) Interval() (time.Duration, error) {
	usual := "1m"
	if t.Target.Kind == Files {
		usual = "10s" // only a file that has changed is read
	}
	every, err := time.ParseDuration(cmp.Or(t.Options[Every], usual))
	if err != nil || every < time.Second {
		return 0, errors.New(Every + " must be a duration of at least 1s, such as 10m")
	}
	return every, nil
}

func checkLookup(t Table) error {
	_, err := t.Interval()
	return err
}

// RowNumber is the column that numbers the rows of files, from 1. It is the key of a table that declares none.
const RowNumber = "_watershed_row"

// Beside is the target of a file that is not in a target of the nodes, but beside the job's file. The job then has its text.
var Beside = Target{Files, "_job"}

// Digest is the option that tells the texts of such a file apart, so that each has a topic of its own.
const Digest = "digest"

// Rows is the option that has such a file's text itself, as the rows of a file's INSERT statements do.
const Rows = "rows"

// MaxBesideBytes bounds such a file.
const MaxBesideBytes = 512 << 10

// TextOf returns a file as a job has it, and its Digest. That is "" if the file is too large, or not in UTF-8.
func TextOf(file []byte) (text, digest string) {
	if len(file) > MaxBesideBytes || !utf8.Valid(file) {
		return "", ""
	}
	text = strings.TrimPrefix(string(file), "\ufeff")
	sum := sha256.Sum256([]byte(text))
	return text, fmt.Sprintf("%x", sum[:12])
}

// HasText reports whether a table's job has the text of its file.
func (t Table) HasText() bool { return t.Options[Digest] != "" || t.Options[Rows] != "" }

// The formats of files.
const (
	CSV     = "csv"
	JSONs   = "json"
	Parquet = "parquet"
)

// csvOptions are those that only CSV has.
var csvOptions = []string{"header", "separator", "decimal", "thousands", "encoding", "null", "empty", Totals}

// Totals is the option that says whether to skip or keep a last row that is labelled as the totals of the others.
const Totals = "totals"

// NotNull is the option that lists, between commas, the columns that each row of a file must have.
const NotNull = "not_null"

var formatsByExtension = map[string]string{".csv": CSV, ".tsv": CSV, ".json": JSONs, ".jsonl": JSONs, ".ndjson": JSONs, ".parquet": Parquet}

// Format returns that of a table's files, or "" if neither an option nor their name tells it.
func (t Table) Format() string {
	name := strings.TrimSuffix(strings.TrimSuffix(strings.ToLower(t.Name), ".gz"), ".zst")
	return cmp.Or(t.Options["format"], formatsByExtension[path.Ext(name)])
}

func checkFiles(t Table) error {
	if _, err := path.Match(t.Name, ""); t.Target != Beside && (err != nil || !fs.ValidPath(strings.TrimSuffix(t.Name, "/"))) {
		return errors.New("path must be that of a file, a directory or a pattern below the target, without .. or a slash at its beginning")
	}
	if _, inline := t.Options[Rows]; inline && t.Target != Beside {
		return errors.New(Rows + " takes the place of a target")
	}
	if !slices.Contains([]string{CSV, JSONs, Parquet}, t.Format()) {
		return errors.New("format must be csv, json or parquet")
	}
	for _, name := range csvOptions {
		if _, given := t.Options[name]; given && t.Format() != CSV {
			return errors.New(name + " is only for the format csv")
		}
	}
	switch separator := t.Options["separator"]; {
	case !slices.Contains([]string{"", "true", "false"}, t.Options["header"]):
		return errors.New("header must be true or false")
	case !slices.Contains([]string{"", "null", "text"}, t.Options["empty"]):
		return errors.New("empty must be null or text")
	case !slices.Contains([]string{"", "skip", "keep"}, t.Options[Totals]):
		return errors.New(Totals + " must be skip or keep")
	case separator != `\t` && (len(separator) > 1 || strings.ContainsAny(separator, "\"\r\n")):
		return errors.New(`separator must be one character of ASCII, or \t`)
	}
	return checkLookup(t)
}
