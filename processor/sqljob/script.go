package sqljob

import (
	"io/fs"
	"regexp"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sourcemap"
	"github.com/watershed-db/watershed/processor/sql/dialect"
)

// Directives say how a script is read, where its text does not.
type Directives struct {
	Dialect         string
	RedirectSinks   string // as for dialect.RedirectComment
	RedirectSources string // as for dialect.RedirectSourcesComment
}

// AddTo returns a file with the directives as its last lines, so that it means the same wherever it is read again. YAML stays as it is.
func (d Directives) AddTo(name string, written []byte) []byte {
	if d == (Directives{}) || !IsSQL(name) {
		return written
	}
	text := strings.TrimSuffix(Decode(written), "\n") + "\n"
	if d.Dialect != "" {
		text += dialect.Comment(d.Dialect)
	}
	if d.RedirectSinks != "" {
		text += dialect.RedirectComment(d.RedirectSinks)
	}
	if d.RedirectSources != "" {
		text += dialect.RedirectSourcesComment(d.RedirectSources)
	}
	return []byte(text)
}

// Import returns a script in Watershed's SQL, and the report of what that ignores or replaces. The error is a strict.ErrorList.
func Import(name string, written []byte) (text string, report []string, _ error) {
	// Only the jobs' plans tell what rows wait for. A job that is refused, or lacks its schema, adds nothing to the report.
	files, _ := OpenAll(name, written, func(string) ([]byte, error) { return nil, fs.ErrNotExist })
	text = Decode(written)
	t, err := dialect.Translate(text)
	if err != nil {
		return "", nil, inFile(name, text, err)
	}
	if !dialect.IsScript(text) {
		return text, nil, nil
	}
	return t.String(), mergedReport(text, append([]*File{{Name: name, report: t.Report}}, files...)), nil
}

func reportOf(name, text string, notes []dialect.Note) []string {
	parts := sourcemap.PartsOf(text)
	return lists.Map(notes, func(n dialect.Note) string { return spell(name, parts, n.Pos) + ": " + n.Text })
}

var reportLine = regexp.MustCompile(`(?i)(\.sql|^job [\w-]+):\d+:\d+: (ignored|replaced|cost): `)

// IsReport reports whether a warning is a line of a script's report. That names its own place, and may be about any job of the script.
func IsReport(warning string) bool { return reportLine.MatchString(warning) }
