package strict

import (
	"fmt"
	"slices"
	"strings"
)

// cause looks for common mistakes in an invalid YAML file, at or before the line where the parser gave up, and says where
// the mistake is and what to write. The parser's own message names its rule, not the mistake.
func (r *Reader) cause(line int, message string) (Error, bool) {
	at := func(line, column int, expected, format string, args ...any) (Error, bool) {
		return r.errorAt(line, column, expected, format, args...), true
	}
	for i, l := range r.Lines {
		if text := string(l); strings.HasPrefix(strings.TrimSpace(text), "```") {
			return at(i+1, 1+strings.Index(text, "`"), "the file without that line", "the line ``` belongs to Markdown")
		}
	}
	for i, l := range r.Lines[:min(line+1, len(r.Lines))] {
		if tab := slices.Index(l, '\t'); tab >= 0 && strings.TrimSpace(string(l[:tab])) == "" {
			return at(i+1, tab+1, "spaces in its place", "a tab indents the line, which YAML does with spaces alone")
		}
	}
	for i := max(0, line-2); i < min(line+1, len(r.Lines)); i++ {
		if column := odd(r.Lines[i]); column > 0 {
			e := r.errorAt(i+1, column, "a space", "a no-break space, which only looks like a space")
			e.Code = NoBreakSpace
			return e, true
		}
	}
	if e, ok := r.misindented(line); ok {
		return e, true
	}
	for i := max(0, line-1); i < min(line+1, len(r.Lines)); i++ {
		key, value, _ := strings.Cut(strings.TrimSpace(string(r.Lines[i])), ": ")
		if value == "" || value[0] != '"' && value[0] != '\'' {
			continue
		}
		end := strings.IndexByte(value[1:], value[0])
		if rest := strings.TrimSpace(value[end+2:]); end >= 0 && rest != "" && rest[0] != '#' && rest[0] != value[0] {
			return at(i+1, column(r.Lines[i])+len([]rune(key))+2, "quotes around the whole value", "text stands behind the closing quote")
		}
	}
	row := r.Lines[min(max(line, 1), len(r.Lines))-1]
	key, value, _ := strings.Cut(strings.TrimSpace(string(row)), ": ")
	switch {
	case strings.Contains(message, "mapping values are not allowed") && strings.Contains(value, ": "):
		return at(line, column(row), fmt.Sprintf("quotes around it, %s: %q", Shorten(key), Shorten(value)), "a colon and a space stand inside a value")
	case strings.Contains(message, "did not find expected ','") && strings.Contains(value, "?"):
		return at(line, 1+slices.Index(row, '?'), "quotes around the whole expression", "YAML ends a value in braces or brackets at a question mark")
	case strings.Contains(message, "cannot start any token") && value != "" && strings.IndexByte("@`%", value[0]) >= 0:
		return at(line, column(row)+len([]rune(key))+2, fmt.Sprintf("quotes around it, %s: %q", Shorten(key), Shorten(value)), "a value begins with %c", value[0])
	}
	return Error{}, false
}

// column returns where the text of a row begins, from 1.
func column(row []rune) int { return 1 + indentation(row) }

func indentation(row []rune) int {
	for i, c := range row {
		if c != ' ' {
			return i
		}
	}
	return len(row)
}

// odd returns the column of the first character of a row that looks like a space but is not one, or 0 if there is none.
func odd(row []rune) int {
	return 1 + slices.IndexFunc(row, func(c rune) bool { return strings.ContainsRune("\u00a0\u202f\u2007\u200b\u3000", c) })
}

// misindented finds the first line up to a given one whose indentation matches no line that it could belong to.
func (r *Reader) misindented(last int) (Error, bool) {
	type level struct {
		spaces int
		full   bool // the line that opened it has a value already, so that nothing stands below it
	}
	open := []level{}
	for i, row := range r.Lines[:min(last+1, len(r.Lines))] {
		text := strings.TrimSpace(string(row))
		if text == "" || text[0] == '#' || text == "---" {
			continue
		}
		spaces := indentation(row)
		deeper := 0 // the indentation that ends here
		for len(open) > 0 && open[len(open)-1].spaces > spaces {
			deeper = open[len(open)-1].spaces
			open = open[:len(open)-1]
		}
		if n := len(open); n > 0 && open[n-1].spaces < spaces {
			why, want := "", fmt.Sprintf("%d spaces", open[n-1].spaces)
			if deeper > 0 {
				why, want = "which is that of no line above it", fmt.Sprintf("%d or %d spaces", open[n-1].spaces, deeper)
			} else if open[n-1].full {
				why = "deeper than the one above it, which has its value already"
			}
			if why != "" {
				return r.errorAt(i+1, spaces+1, want, "the line is indented by %d spaces, %s", spaces, why), true
			}
		}
		if n := len(open); n == 0 || open[n-1].spaces < spaces {
			open = append(open, level{spaces: spaces})
		}
		for strings.HasPrefix(text, "- ") {
			rest := strings.TrimLeft(text[2:], " ")
			spaces += len(text) - len(rest)
			text = rest
			open = append(open, level{spaces: spaces})
		}
		_, value, found := strings.Cut(text, ":")
		value = strings.TrimSpace(value)
		open[len(open)-1].full = found && value != "" && value[0] != '|' && value[0] != '>' && value[0] != '#' &&
			strings.Count(value, "{") == strings.Count(value, "}") && strings.Count(value, "[") == strings.Count(value, "]") &&
			(value[0] != '"' && value[0] != '\'' || len(value) > 1 && value[len(value)-1] == value[0])
	}
	return Error{}, false
}

// NoteSpaces adds a note to every error on a line with a no-break space, since such a line looks right but is wrong.
func (r *Reader) NoteSpaces() {
	for i := range r.Errs {
		e := &r.Errs[i]
		if e.Line > len(r.Lines) || e.Code == NoBreakSpace {
			continue
		}
		if column := odd(r.Lines[e.Line-1]); column > 0 {
			e.What += fmt.Sprintf(" (a no-break space stands at column %d, where a space is meant)", column)
		}
	}
}
