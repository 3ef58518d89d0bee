// Package sourcemap ties a job file to the SQL that it was translated from, so that messages about the job point into that SQL and use its
// words. A Map travels as a comment in the file's last line. So it is no part of the job's meaning, and every build can store it.
// The package is pure.
package sourcemap

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"slices"
	"sort"
)

// Map is the source map of a job file. A nil Map is that of a file which was written in YAML: its methods leave messages as they are.
type Map struct {
	File  string    `json:"file"` // the name of the SQL's file, without its folder
	SQL   string    `json:"sql"`  // as its author wrote it; "" if the job file has no room for it
	Pipe  bool      `json:"pipe,omitempty"`
	Marks []Mapping `json:"marks"` // in the order of the job file; at least one

	// Sources has the names of the sources that are not called like their topics, by topic.
	Sources map[string]string `json:"sources,omitempty"`

	// Dialect says as which engine's script the SQL is read, and why, if it does not say so itself.
	Dialect string `json:"dialect,omitempty"`
	// Parts says which files the lines of the SQL are from.
	Parts Parts `json:"parts,omitempty"`

	Former
}

// Former is what earlier releases have noted in a map, and a job file now says itself. A stored file keeps it, for processor/migrate.
type Former struct {
	Columns   []string       `json:"columns,omitempty"`   // the members of rows that are the view's columns, in its order
	Dates     []string       `json:"dates,omitempty"`     // those that are dates
	Documents []string       `json:"documents,omitempty"` // those that are JSON
	Times     map[string]int `json:"times,omitempty"`     // the places of the times that stages hand on as numbers, by STAGE.VALUE
	Reads     []string       `json:"reads,omitempty"`     // the jobs of the materialized views that the SQL reads
	Version   string         `json:"version,omitempty"`   // of the translation
}

// WithSQLOf returns the map of the same job file for an edited text, which has its own map. A mark goes to where the member with its
// path is from there, or else follows the mark before it.
func (m Map) WithSQLOf(edited *Map) Map {
	m.File, m.SQL = edited.File, edited.SQL
	m.Parts, m.Dialect = edited.Parts, edited.Dialect
	places := map[string]Place{}
	for _, mark := range slices.Backward(edited.Marks) {
		places[mark.Path] = mark.From
	}
	m.Marks = slices.Clone(m.Marks)
	from := edited.Marks[0].From
	for i, mark := range m.Marks {
		from = cmp.Or(places[mark.Path], from)
		m.Marks[i] = Mapping{At: mark.At, From: from, Path: mark.Path}
	}
	return m
}

// Place is a line and a column, both from 1.
type Place [2]int

// Mapping says where a name or a value of the job file comes from.
type Mapping struct {
	At    Place  `json:"at"`              // in the job file
	From  Place  `json:"from"`            // in the SQL
	Path  string `json:"path"`            // such as stages.totals.sources[0].where
	Spans []Span `json:"spans,omitempty"` // of an expression, in its order
}

// Span says where the characters of an expression come from, up to the next Span.
type Span struct {
	Character int   `json:"at"` // from 0
	From      Place `json:"from"`
}

// marker begins the comment. Then come the checksum of the lines above, and the Map as JSON in base64: a comment can't hold every character.
const marker = "# watershed source map 1: "

func head(translation []byte) []byte {
	return fmt.Appendf(nil, "%s%08x ", marker, crc32.ChecksumIEEE(translation))
}

// Attach returns a translation, which ends with a line break, with the map as its last line. Where that would pass a limit of bytes, the
// SQL is left out, or else the whole map.
func (m Map) Attach(translation []byte, limit int) []byte {
	for _, m.SQL = range []string{m.SQL, ""} {
		encoded, _ := json.Marshal(m) // it has only texts and numbers
		file := fmt.Appendf(nil, "%s%s%s\n", translation, head(translation), base64.StdEncoding.EncodeToString(encoded))
		if len(file) <= limit {
			return file
		}
	}
	return translation
}

// cut splits a file before its map. A file that was edited has none, since its places have moved.
func cut(file []byte) (translation, encoded []byte) {
	last := bytes.LastIndexByte(bytes.TrimSuffix(file, []byte("\n")), '\n') + 1
	if encoded, ok := bytes.CutPrefix(file[last:], head(file[:last])); ok {
		return file[:last:last], encoded
	}
	return file, nil
}

// Strip returns a file without its map.
func Strip(file []byte) []byte {
	translation, _ := cut(file)
	return translation
}

// Line returns the last line of a file if that is its map, and else nothing.
func Line(file []byte) []byte { return file[len(Strip(file)):] }

// Has reports whether a file has a map, without reading it.
func Has(file []byte) bool { return len(Strip(file)) < len(file) }

// Same reports whether two files differ at most in their maps.
func Same(a, b []byte) bool { return bytes.Equal(Strip(a), Strip(b)) }

// Of returns the map of a file, or nil if it has none that can be read.
func Of(file []byte) *Map {
	_, encoded := cut(file)
	text, err := base64.StdEncoding.AppendDecode(nil, encoded)
	m := new(Map)
	if err != nil || json.Unmarshal(text, m) != nil || len(m.Marks) == 0 || len(m.File) > maxFileName {
		return nil
	}
	if slices.ContainsFunc(m.Parts, func(p Part) bool { return len(p.File) > maxFileName }) {
		return nil
	}
	return m
}

// maxFileName bounds the bytes of Map.File, which every part of an expression repeats.
const maxFileName = 1024

// Text returns the SQL, or "" if there is none.
func (m *Map) Text() string {
	if m == nil {
		return ""
	}
	return m.SQL
}

// SourceName returns what the SQL calls the source of a topic, or else the topic.
func (m *Map) SourceName(topic string) string {
	if m == nil {
		return topic
	}
	return cmp.Or(m.Sources[topic], topic)
}

// markAt returns the last mark at or before a place of the job file.
func (m *Map) markAt(line, column int) Mapping {
	after := sort.Search(len(m.Marks), func(i int) bool {
		at := m.Marks[i].At
		return at[0] > line || (at[0] == line && at[1] > column)
	})
	return m.Marks[max(after-1, 0)]
}

// place returns where a character of the mark's expression comes from. Before the first one that is the mark's own place.
func (k Mapping) place(character int) Place {
	if after := sort.Search(len(k.Spans), func(i int) bool { return k.Spans[i].Character > character }); after > 0 {
		return k.Spans[after-1].From
	}
	return k.From
}

func (m *Map) spell(p Place) string {
	file, line := m.Parts.Locate(m.File, p[0])
	return fmt.Sprintf("%s:%d:%d", file, line, p[1])
}

// Locator returns what gives file:line:column for each character of the expression at a place of the job file. It is nil if m is.
func (m *Map) Locator(line, column int) func(character int) string {
	if m == nil {
		return nil
	}
	mark := m.markAt(line, column)
	return func(character int) string { return m.spell(mark.place(character)) }
}

// Line returns the author's line for a place of the job file.
func (m *Map) Line(line, column int) int {
	if m == nil {
		return line
	}
	_, line = m.Parts.Locate(m.File, m.markAt(line, column).From[0])
	return line
}
