package report

import (
	"embed"
	"html/template"
	"io"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/jepsen/internal/verdict"
)

//go:embed page.html page.css
var files embed.FS

var page = template.Must(template.New("page.html").Funcs(template.FuncMap{
	"number": number,
	"plural": plural,
	"span":   span,
	"join":   strings.Join,
	"class":  func(s verdict.Status) string { return strings.ReplaceAll(string(s), " ", "-") },
	"share":  func(part float64) int { return int(100 * part) },
}).ParseFS(files, "page.html", "page.css"))

// WriteHTML writes the report: one page without scripts, which refers to nothing outside itself.
func (r *Run) WriteHTML(w io.Writer) error { return page.Execute(w, r.sum()) }

// Drawn reports whether the page shows a play in full.
func (s *summary) Drawn(number int) bool {
	is := func(d *drawnPlay) bool { return d.Number == number }
	return slices.ContainsFunc(s.Failing, is) || slices.ContainsFunc(s.Holding, is)
}

// Undrawn returns how many plays have failed and are only lines of the table.
func (s *summary) Undrawn() int { return len(s.Lines) - s.Plays[verdict.Held] - len(s.Failing) }
