package console

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"unicode"

	"github.com/watershed-db/watershed/processor/sourcemap"
	"github.com/watershed-db/watershed/processor/sql/dialect"
)

// An excerpt shows this much around a place.
const (
	linesAround = 2
	runesAround = 100
)

// finding is an error or a warning about a text. With a place, it has the lines around it.
type finding struct {
	badge
	Line, Column        int // from 1, in characters; 0 without a place
	Above, Below        []numberedLine
	Before, Word, After string // its own line
}

type numberedLine struct {
	Number int
	Text   string
}

// placed matches a message that begins with the text's name, a place, or both.
var placed = regexp.MustCompile(`^(?:` + textName + `\.(?:sql|yaml): ?)?(?:(\d+):(\d+): )?(.*)$`)

// placedInAFile matches a message that begins with the name of a file and a line.
var placedInAFile = regexp.MustCompile(`^(.+?:\d+)(:\d+: .*)$`)

// report adds a finding for each line of a message.
func (p *sqlPage) report(level, message string) {
	if p.lines == nil {
		p.lines = strings.Split(dialect.Quotable(p.Text), "\n")
	}
	for said := range strings.SplitSeq(message, "\n") {
		m := placed.FindStringSubmatch(p.inEditor(said))
		f := finding{badge: badge{level, shortened(m[3], 10*cellRunes)}}
		line, _ := strconv.Atoi(m[1])
		column, _ := strconv.Atoi(m[2])
		if line > 0 {
			f.locate(p.lines, min(line, len(p.lines)), max(column, 1))
		} else {
			f.Text = sentence(f.Text)
		}
		p.Findings = append(p.Findings, f)
	}
}

// inEditor gives a message the editor's line. A job's stored SQL consists of parts of other texts, and messages name the lines of those.
// The last part with such a line is the right one if an edit has made an earlier part longer.
func (p *sqlPage) inEditor(message string) string {
	m, parts := placedInAFile.FindStringSubmatch(message), sourcemap.PartsOf(p.Text)
	if m == nil || parts == nil {
		return message
	}
	for line := len(p.lines); line > 0; line-- {
		if file, from := parts.Locate(textName+".sql", line); fmt.Sprint(file, ":", from) == m[1] {
			return strconv.Itoa(line) + m[2]
		}
	}
	return message
}

// locate sets the place, and marks the word there.
func (f *finding) locate(lines []string, line, column int) {
	f.Line, f.Column = line, column
	for n := max(line-linesAround, 1); n <= min(line+linesAround, len(lines)); n++ {
		if l := (numberedLine{n, shortened(lines[n-1], 2*runesAround)}); n < line {
			f.Above = append(f.Above, l)
		} else if n > line {
			f.Below = append(f.Below, l)
		}
	}
	inWord := func(r rune) bool { return r == '_' || unicode.IsLetter(r) || unicode.IsDigit(r) }
	runes := []rune(lines[line-1])
	from := min(column-1, len(runes))
	to := min(from+1, len(runes))
	for to < min(len(runes), from+runesAround) && inWord(runes[from]) && inWord(runes[to]) {
		to++
	}
	f.Before, f.Word, f.After = string(runes[max(from-runesAround, 0):from]), string(runes[from:to]), shortened(string(runes[to:]), runesAround)
	if from > runesAround {
		f.Before = "…" + f.Before
	}
}

// Caret returns the place of the first error as LINE:COLUMN, or "".
func (p *sqlPage) Caret() string {
	for _, f := range p.Findings {
		if f.Level == critical && f.Line > 0 {
			return strconv.Itoa(f.Line) + ":" + strconv.Itoa(f.Column)
		}
	}
	return ""
}
