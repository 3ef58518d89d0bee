package setup

import (
	"bytes"
	"embed"
	"path/filepath"
	"regexp"
	"strings"
	"text/template"
)

//go:embed files
var templates embed.FS

// fill returns one of the templates with data.
func fill(name string, data any) []byte {
	var out bytes.Buffer
	t := template.Must(template.New(name).Funcs(template.FuncMap{"quote": quote}).ParseFS(templates, "files/"+name))
	if err := t.Execute(&out, data); err != nil {
		panic(err) // no input decides whether a template fits its data
	}
	return out.Bytes()
}

var plainWord = regexp.MustCompile(`^[A-Za-z0-9._:,/=-]+$`)

// quote returns a text as one word for a shell.
func quote(s string) string {
	if plainWord.MatchString(s) {
		return s
	}
	return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'"
}

// command returns the path of a file as a shell needs it to run or source that.
func (f *folder) command(name string) string {
	return quote(filepath.Clean(f.Dir) + "/" + name)
}
