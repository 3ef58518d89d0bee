package sourcemap

import (
	"fmt"
	"path/filepath"
	"regexp"
	"sort"
	"strconv"
	"strings"
)

// Part is a run of lines that a text has from one file. A comment before it says which, so the text means the same wherever it is
// read again.
type Part struct {
	Line int    `json:"line"` // its first, in the text
	File string `json:"file"` // with slashes, from the folder of the text's own file; or the name of a job or declaration
	From int    `json:"from"` // its first line there
	Kind Kind   `json:"kind"`
}

// Kind says what a text does with a Part.
type Kind string

// The kinds, as headings spell them.
const (
	Own      Kind = "file"     // its materialized views and pipes are the text's jobs
	Imported Kind = "import"   // it only declares what those use
	Deployed Kind = "deployed" // it is imported from the SQL of a running job
	Declared Kind = "declared" // it is imported from a declaration that the deployment stores, or is a view that no job runs
)

// Heading returns the line that stands before the part.
func (p Part) Heading() string {
	return fmt.Sprintf("-- watershed %s: line %d of %s\n", p.Kind, p.From, strings.NewReplacer("\n", " ", "\r", " ").Replace(p.File))
}

var heading = regexp.MustCompile(`^-- watershed (file|import|deployed|declared): line (\d{1,9}) of (.+)\n`)

// Parts are those of a text, in order. The text of a single file has none.
type Parts []Part

// PartsOf reads the headings of a text.
func PartsOf(text string) (parts Parts) {
	number := 0
	for line := range strings.Lines(text) {
		number++
		if !strings.HasPrefix(line, "-- watershed ") {
			continue
		}
		if found := heading.FindStringSubmatch(line); found != nil {
			from, _ := strconv.Atoi(found[2]) // the pattern has checked it
			parts = append(parts, Part{Line: number + 1, File: found[3], From: from, Kind: Kind(found[1])})
		}
	}
	return parts
}

// At returns the part that has a line.
func (ps Parts) At(line int) (_ Part, ok bool) {
	after := sort.Search(len(ps), func(i int) bool { return ps[i].Line > line })
	if after == 0 {
		return Part{}, false
	}
	return ps[after-1], true
}

// Imports reports whether a line only declares something for the text's jobs.
func (ps Parts) Imports(line int) bool {
	p, ok := ps.At(line)
	return ok && p.Kind != Own
}

// ImportsAJob reports whether a materialized view at a line runs as a job of another text.
func (ps Parts) ImportsAJob(line int) bool {
	p, _ := ps.At(line)
	return p.Kind == Imported || p.Kind == Deployed
}

// IsDeployed reports whether a statement at a line is that of a job which was running before the text was applied.
func (ps Parts) IsDeployed(line int) bool {
	p, _ := ps.At(line)
	return p.Kind == Deployed
}

// Locate returns where a line of the text was written. name is that of the text's own file.
func (ps Parts) Locate(name string, line int) (string, int) {
	p, ok := ps.At(line)
	switch {
	case !ok:
		return name, line
	case p.Kind == Deployed:
		name = "job " + p.File
	case p.Kind == Declared:
		name = "declaration " + p.File
	default:
		name = filepath.Join(filepath.Dir(name), filepath.FromSlash(p.File))
	}
	return name, p.From + line - p.Line
}
