package sqljob

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/watershed-db/watershed/processor/sql"
)

// Reword returns a message about the job file as one about what the user wrote: with its places, and in its words.
func (f *File) Reword(message string) string {
	if f.places == nil {
		return message
	}
	at := regexp.MustCompile(regexp.QuoteMeta(f.Name) + `:(\d+):(\d+):`)
	message = at.ReplaceAllStringFunc(message, func(found string) string {
		numbers := at.FindStringSubmatch(found)
		line, _ := strconv.Atoi(numbers[1])
		column, _ := strconv.Atoi(numbers[2])
		p := f.origin(line, column)
		return fmt.Sprintf("%s:%d:%d:", f.Name, p.Line, p.Column)
	})
	// The file's name and what stands in quotes are the user's own text, and no rewording begins within them.
	own := regexp.QuoteMeta(f.Name) + `|"(?:[^"\\\n]|\\.)*"`
	for _, r := range rewordings {
		pattern := regexp.MustCompile(own + "|(" + r.pattern + ")")
		message = pattern.ReplaceAllStringFunc(message, func(found string) string {
			if m := pattern.FindStringSubmatch(found); m[1] != "" {
				return r.as(m[1:])
			}
			return found
		})
	}
	return message
}

// evalError matches the text of a job.EvalError: its place in the job file, and its reason.
var evalError = regexp.MustCompile(`^(\S+): (.*?),? at character \d+`)

// Locate returns why an expression has failed, with its place in the SQL instead of that in the job file. Other reasons stay as they are.
func (f *File) Locate(reason string) string {
	m := evalError.FindStringSubmatch(reason)
	if m == nil || f.root == nil {
		return reason
	}
	n := f.root.at("." + m[1])
	if n == nil {
		return reason
	}
	return fmt.Sprintf("%s:%d:%d: %s%s", f.Name, n.Line, n.Column, m[2], reason[len(m[0]):])
}

// RewordError is Reword for an error, which may be nil.
func (f *File) RewordError(err error) error {
	if err == nil || f.places == nil {
		return err
	}
	return reworded{f.Reword(err.Error()), err}
}

type reworded struct {
	text  string
	cause error
}

func (r reworded) Error() string { return r.text }
func (r reworded) Unwrap() error { return r.cause }

// origin returns the place in the SQL of the last part of the job file that begins at or before a place.
func (f *File) origin(line, column int) sql.Pos {
	found := f.places[0]
	for _, p := range f.places {
		if p.line < line || p.line == line && p.column <= column {
			found = p
		}
	}
	return found.from
}

// rewordings turn the job file's words into those of SQL, in this order. Each gets a match and its groups.
var rewordings = []struct {
	pattern string
	as      func(m []string) string
}{
	{`unknown field (".*") in ((?:stages\.\w+\.)?sources\[\d\]|from|the job|the pipe)( \(.*\))?; expected one of (.*)`, func(m []string) string {
		said, ok := map[string]map[string]string{"the job": viewSays, "the pipe": pipeSays}[m[2]]
		if !ok {
			said = sourceSays
		}
		options := slices.DeleteFunc(strings.Split(m[4], ", "), func(name string) bool { return said[name] != "" })
		return fmt.Sprintf("unknown option %s%s; expected one of %s", m[1], m[3], strings.Join(options, ", "))
	}},
	{`unknown field `, func([]string) string { return "unknown option " }},
	{`stages\.\w+\.`, func([]string) string { return "" }},
	{`\bthe job lacks "retention"(.*)retention: (\w+)`, func(m []string) string {
		return "the view lacks the option retention" + m[1] + "WITH (retention = '" + m[2] + "') after its name"
	}},
	{`(sources\[\d\]|emit\.sinks\[\d+\])(\.?)`, func(m []string) string {
		switch {
		case m[2] != "":
			return ""
		case m[1][0] == 's':
			return "the source"
		}
		return "the sink"
	}},
	{`\bout_of_orderness: (\w+)$`, func(m []string) string { return "a WATERMARK that stays behind by INTERVAL '" + m[1] + "'" }},
	{`timestamp\(x, "ms"\), or s, us, ns`, func([]string) string { return "time.unit = 'ms' among the source's options, or s, us, ns" }},
	{`\b(time|csv): (\{[^{}]*\})`, asOptions},
	{`\b(format|schema|framing|unframed|envelope|explode|decimals|max_future|max_past|allowed_lateness|copy): ([\w.-]+)\b( only\b|[,;]|$)`,
		func(m []string) string { return m[1] + " = '" + m[2] + "'" + m[3] }},
}

// asOptions writes `csv: {separator: ";"}` as `csv.separator = ';'`.
func asOptions(m []string) string {
	var document yaml.Node
	if yaml.Unmarshal([]byte(m[2]), &document) != nil {
		return m[0]
	}
	var options []string
	for pair := range slices.Chunk(document.Content[0].Content, 2) {
		values := pair[1:]
		if pair[1].Kind == yaml.SequenceNode {
			values = pair[1].Content
		}
		for _, v := range values {
			if v.Tag != "!!int" {
				v.Value = singleQuoted(v.Value)
			}
			if pair[0].Value != "field" {
				options = append(options, m[1]+"."+pair[0].Value+" = "+v.Value)
			}
		}
	}
	if options == nil {
		return m[0]
	}
	return strings.Join(options, ", ")
}
