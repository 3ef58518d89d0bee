package sqljob

import (
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/sql/dialect"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// InDialect returns a file with a last line that names its dialect, so that it means the same wherever it is read again. Without a
// dialect, or in YAML, it stays.
func InDialect(dialectName, name string, written []byte) []byte {
	if dialectName == "" || !IsSQL(name) {
		return written
	}
	return []byte(strings.TrimSuffix(decode(written), "\n") + "\n" + dialect.Comment(dialectName))
}

const withoutCorrections = "%s:%d:%d: replaced: in %s, the engine's reading of mistyped fields, NaN, bytes and a repeated hour by Watershed's, since with it %s"

// openScript returns a script's job in the corrected edition. That has longer expressions, and a valid script stays valid. So a job
// that they would take beyond a limit gets the first edition, and a line in the report.
func (r result) openScript() (*File, error) {
	corrected, err := r.open(scalar.Newest, dialect.Corrected)
	wrong, refused := errors.AsType[job.ErrorList](mistakeOf(corrected, err))
	if !refused {
		return corrected, err
	}
	first, errOfFirst := r.openFirst()
	if mistakeOf(first, errOfFirst) != nil {
		return corrected, err
	}
	first.uncorrected = true
	first.Warnings = []string{fmt.Sprintf(withoutCorrections, r.file, wrong[0].Line, wrong[0].Column, r.name, wrong[0].What)}
	return first, nil
}

// mistakeOf returns the error of a translation, or else that of its job file.
func mistakeOf(f *File, err error) error {
	if err == nil {
		_, err = f.Plan()
	}
	return err
}

// Import returns a script in Watershed's SQL, and the report of what that ignores or replaces. beside is as for OpenAll. The error is a job.ErrorList.
func Import(name string, written []byte, beside func(name string) ([]byte, error)) (text string, report []string, _ error) {
	text = decode(written)
	t, err := dialect.Translate(text)
	if err != nil {
		return "", nil, inFile(name, err)
	}
	if !dialect.IsScript(text) {
		return text, nil, nil
	}
	files, _ := OpenAll(name, written, beside) // what is invalid is printed too
	if f, ok := lists.Find(files, func(f *File) bool { return f.uncorrected }); ok {
		if t, err = dialect.TranslateAs(dialect.First, text); err != nil {
			return "", nil, inFile(name, err)
		}
		report = []string{f.Warnings[0] + ". That holds for all jobs of the printed file"}
	}
	return t.String(), append(report, reportOf(name, t)...), nil
}

func reportOf(name string, t *dialect.Translation) []string {
	return lists.Map(t.Report, func(n dialect.Note) string { return fmt.Sprintf("%s:%d:%d: %s", name, n.Line, n.Column, n.Text) })
}

var reportLine = regexp.MustCompile(`(?i)\.sql:\d+:\d+: (ignored|replaced): `)

// IsReport reports whether a warning is a line of a script's report. That names its own place, and may be about any job of the script.
func IsReport(warning string) bool { return reportLine.MatchString(warning) }
