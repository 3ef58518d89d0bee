package sqlshell

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"
	"unicode/utf8"

	"github.com/watershed-db/watershed/processor/sql"
)

// statement is a statement of SQL with its semicolon, or a command of the prompt: a line that begins with a backslash.
type statement struct {
	Text         string
	Line, Column int // where it begins in the input
}

// reader cuts lines into statements.
type reader struct {
	// readLine returns a line without its end. more says that it continues a statement.
	readLine func(ctx context.Context, more bool) (string, error)
	remember func(line string)

	pending statement // what is read and not returned yet
	ended   bool
}

// errDiscarded is returned for a line at which the user gives up a statement.
var errDiscarded = errors.New("the statement was canceled at the prompt")

// newScript returns a reader of the statements of a text.
func newScript(r io.Reader) *reader {
	lines := bufio.NewScanner(r)
	lines.Buffer(nil, sql.MaxBytes)
	first := true
	return &reader{pending: statement{Line: 1, Column: 1}, remember: func(string) {}, readLine: func(ctx context.Context, _ bool) (string, error) {
		return await(ctx, func() (string, error) {
			if !lines.Scan() {
				if err := lines.Err(); err != nil {
					return "", fmt.Errorf("read statements: %w", err)
				}
				return "", io.EOF
			}
			line := lines.Text()
			if first {
				line, first = strings.TrimPrefix(line, "\ufeff"), false
			}
			return line, nil
		})
	}}
}

// await is read, but does not wait for it once ctx is done.
func await(ctx context.Context, read func() (string, error)) (string, error) {
	var line string
	done := make(chan error, 1)
	go func() {
		var err error
		line, err = read()
		done <- err
	}()
	select {
	case err := <-done:
		return line, err
	case <-ctx.Done():
		return "", ctx.Err()
	}
}

// words are the commands that people try without a backslash.
var words = map[string]string{"help": `\?`, "exit": `\q`, "quit": `\q`}

// next returns the next statement, or io.EOF. The last one needs no semicolon.
func (r *reader) next(ctx context.Context) (statement, error) {
	for mayEnd := true; ; {
		r.take(blank(r.pending.Text))
		if mayEnd { // else the lines of a long statement would each be read again and again
			n := length(r.pending.Text)
			if n < 0 && r.ended {
				n = len(r.pending.Text)
			}
			if n > 0 {
				s := r.take(n)
				r.remember(oneLine(s.Text))
				return s, nil
			}
		}
		if r.ended {
			return statement{}, io.EOF
		}
		if len(r.pending.Text) > sql.MaxBytes {
			return statement{}, fmt.Errorf("%d:%d: the statement is longer than 1 MiB", r.pending.Line, r.pending.Column)
		}
		more := r.pending.Text != ""
		line, err := r.readLine(ctx, more)
		switch word := words[strings.ToLower(strings.Trim(line, " ;"))]; {
		case errors.Is(err, errDiscarded):
			r.discard()
		case errors.Is(err, io.EOF):
			r.ended = true
		case err != nil:
			return statement{}, err
		case word != "" && !more:
			r.pending.Text = word + "\n"
		case more && strings.TrimSpace(line) == `\q` && length(r.pending.Text+";") > 0: // not within quotes
			r.pending.Text = line + "\n"
		default:
			r.pending.Text += line + "\n"
		}
		mayEnd = r.ended || strings.ContainsAny(line, `;\`) || !more
	}
}

// discard drops what is read and not returned yet.
func (r *reader) discard() { r.take(len(r.pending.Text)) }

// take returns the first n bytes of what is pending.
func (r *reader) take(n int) statement {
	p := &r.pending
	s := statement{p.Text[:n], p.Line, p.Column}
	if lines := strings.Count(s.Text, "\n"); lines > 0 {
		p.Line, p.Column = p.Line+lines, 1
	}
	p.Text, p.Column = p.Text[n:], p.Column+utf8.RuneCountInString(s.Text[strings.LastIndex(s.Text, "\n")+1:])
	return s
}

// token matches what the parser reads as one: a comment up to the line's end, a text or name in quotes, or a word.
var token = regexp.MustCompile("^(?s:--[^\n]*|[eE]'(?:[^'\\\\]|\\\\.|'')*(?:'|$)|'[^']*'?|\"[^\"]*\"?|`[^`]*`?|[\\w$]+|.)")

// tokenLength returns the length of a text's first token, and whether that is a space or a whole comment.
func tokenLength(text string) (n int, space bool) {
	if !strings.HasPrefix(text, "/*") {
		t := token.FindString(text)
		return len(t), strings.HasPrefix(t, "--") || strings.TrimSpace(t) == ""
	}
	for i, depth := 2, 1; i+1 < len(text); i++ {
		switch text[i : i+2] {
		case "/*":
			i, depth = i+1, depth+1
		case "*/":
			i, depth = i+1, depth-1
		}
		if depth == 0 {
			return i + 1, true
		}
	}
	return len(text), false
}

// blank returns the length of the spaces, comments and semicolons that a text begins with.
func blank(text string) (at int) {
	for at < len(text) {
		n, space := tokenLength(text[at:])
		if !space && text[at] != ';' {
			break
		}
		at += n
	}
	return at
}

// length returns the length of a text's first statement, or -1 if it has not ended.
func length(text string) int {
	if strings.HasPrefix(text, `\`) {
		return strings.Index(text, "\n")
	}
	for at := 0; at < len(text); {
		if text[at] == ';' {
			return at + 1
		}
		n, _ := tokenLength(text[at:])
		at += n
	}
	return -1
}

// oneLine returns a statement with one space for each run of spaces and comments.
func oneLine(text string) string {
	var b strings.Builder
	for wasSpace := false; text != ""; {
		n, space := tokenLength(text)
		if !space && wasSpace {
			b.WriteByte(' ')
		}
		if !space {
			b.WriteString(text[:n])
		}
		text, wasSpace = text[n:], space
	}
	return b.String()
}

// show returns the line of a statement that has a place, and below it a caret that points at the place.
func (s statement) show(at sql.Pos) string {
	const reach = 60 // characters to each side
	lines := strings.Split(strings.ReplaceAll(s.Text, "\t", " "), "\n")
	line := []rune(lines[min(max(at.Line, 1), len(lines))-1])
	column := min(max(at.Column-1, 0), len(line))
	from := max(column-reach, 0)
	return fmt.Sprintf("  %s\n  %*s^\n", string(line[from:min(column+reach, len(line))]), column-from, "")
}

// place returns where a place of the statement is in the input.
func (s statement) place(at sql.Pos) sql.Pos {
	if at.Line == 1 {
		at.Column += s.Column - 1
	}
	at.Line += s.Line - 1
	return at
}
