package sqljob

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sourcemap"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// node is a part of a job file, which knows the SQL that it comes from.
type node struct {
	sql.Pos         // of its value
	nameAt  sql.Pos // of its name
	name    string  // "" for an item of a list
	kind    kind
	value   string
	expr    scalar.Expr // of a formula, in place of value
	parts   []*node
	tall    bool // each part gets a line, however short they are
}

type kind uint8

const (
	textKind kind = iota
	bareKind      // a number, true or false
	formulaKind
	mappingKind
	listKind
)

func text(at sql.Node, name, value string) *node {
	return &node{Pos: at.Place(), nameAt: at.Place(), name: name, value: value}
}

func bare(at sql.Node, name, value string) *node {
	n := text(at, name, value)
	n.kind = bareKind
	return n
}

// formula returns the node of an expression.
func formula(at sql.Node, name string, x scalar.Expr) *node {
	return &node{Pos: at.Place(), nameAt: at.Place(), name: name, kind: formulaKind, expr: x}
}

func mapping(at sql.Node, name string, parts ...*node) *node {
	return &node{Pos: at.Place(), nameAt: at.Place(), name: name, kind: mappingKind, parts: parts}
}

func list(at sql.Node, name string, parts ...*node) *node {
	n := mapping(at, name, parts...)
	n.kind = listKind
	return n
}

func tall(n *node) *node {
	n.tall = true
	return n
}

func (n *node) add(parts ...*node) { n.parts = append(n.parts, parts...) }

// part returns the part of a name, or nil. It is for editing. What a choice depends on is in the types of stages and sources.
func (n *node) part(name string) *node {
	if i := slices.IndexFunc(n.parts, func(p *node) bool { return p.name == name }); i >= 0 {
		return n.parts[i]
	}
	return nil
}

// member returns the part that is named like another node, which it adds if there is none.
func (n *node) member(first *node) *node {
	if p := n.part(first.name); p != nil {
		return p
	}
	n.add(first)
	return first
}

// drop removes the parts of a name.
func (n *node) drop(name string) {
	n.parts = lists.Filter(n.parts, func(p *node) bool { return p.name != name })
}

// order sorts the parts by a list of names, in which * stands for all others.
func (n *node) order(names ...string) {
	rank := func(p *node) int {
		if i := slices.Index(names, p.name); i >= 0 {
			return i
		}
		return slices.Index(names, "*")
	}
	slices.SortStableFunc(n.parts, func(a, b *node) int { return rank(a) - rank(b) })
}

// widest is how many characters a mapping or list may have to be written on one line.
const widest = 90

// write returns a job file, and where its parts come from.
func write(root *node) ([]byte, []sourcemap.Mapping) {
	w := writer{line: 1, column: 1}
	w.lines(root, "", 0)
	return []byte(w.String()), w.marks
}

// writer writes YAML. A library would not tell where it has put each part.
type writer struct {
	strings.Builder
	line, column int
	marks        []sourcemap.Mapping
}

func (w *writer) put(s string) {
	w.WriteString(s)
	w.column += utf8.RuneCountInString(s)
}

func (w *writer) endLine() {
	w.WriteByte('\n')
	w.line, w.column = w.line+1, 1
}

func (w *writer) mark(from sql.Pos, path string, spans ...sourcemap.Span) {
	w.marks = append(w.marks, sourcemap.Mapping{At: sourcemap.Place{w.line, w.column}, From: sourcemap.Place{from.Line, from.Column}, Path: path, Spans: spans})
}

// pathOf returns the path of part i of a node, whose own path is given.
func (n *node) pathOf(i int, own string) string {
	if n.kind == listKind {
		return own + "[" + strconv.Itoa(i) + "]"
	}
	if len(own) > longestPath {
		return own
	}
	return strings.TrimPrefix(own+"."+n.parts[i].name, ".")
}

// longestPath bounds what the marks repeat of an option with a thousand names.
const longestPath = 256

// spans returns where the parts of a formula come from, and nil for other nodes.
func (n *node) spans() (spans []sourcemap.Span) {
	for character, from := range n.expr.Origins(n.Pos) {
		spans = append(spans, sourcemap.Span{Character: character, From: sourcemap.Place{from.Line, from.Column}})
	}
	return spans
}

// lines writes each part of a mapping or list on a line of its own. The first may continue a line.
func (w *writer) lines(n *node, path string, indent int) {
	for i, p := range n.parts {
		w.put(strings.Repeat(" ", indent+1-w.column))
		w.mark(p.nameAt, n.pathOf(i, path))
		if n.kind == listKind {
			w.put("-")
		} else {
			w.put(quoted(p.name, false) + ":")
		}
		if p.fits() {
			w.put(" ")
			w.inline(p, n.pathOf(i, path), false)
			w.endLine()
			continue
		}
		if n.kind != listKind {
			w.endLine()
		}
		w.lines(p, n.pathOf(i, path), indent+2)
	}
}

// fits reports whether a node is written on one line.
func (n *node) fits() bool {
	if len(n.parts) == 0 {
		return true
	}
	if n.tall {
		return false
	}
	var trial writer
	trial.inline(n, "", false)
	return trial.column <= widest
}

func (w *writer) inline(n *node, path string, nested bool) {
	w.mark(n.Pos, path, n.spans()...)
	switch n.kind {
	case textKind:
		w.put(quoted(n.value, nested))
	case formulaKind:
		w.put(quoted(n.expr.String(), nested))
	case bareKind:
		w.put(n.value)
	default:
		brackets := "{}"
		if n.kind == listKind {
			brackets = "[]"
		}
		w.put(brackets[:1])
		for i, p := range n.parts {
			if i > 0 {
				w.put(", ")
			}
			if n.kind == mappingKind {
				w.mark(p.nameAt, n.pathOf(i, path))
				w.put(quoted(p.name, true) + ": ")
			}
			w.inline(p, n.pathOf(i, path), true)
		}
		w.put(brackets[1:])
	}
}

var (
	duration = regexp.MustCompile(`^-?(\d+(d|h|m|s|ms|mo|y))+$`)
	keyword  = regexp.MustCompile(`^(?i:true|false|null)$`)
)

// quoted returns a text as YAML, with quotes only where it needs them. It needs them more often if it is nested in brackets.
func quoted(s string, nested bool) string {
	first, _ := utf8.DecodeRuneInString(s)
	switch {
	case strings.ContainsFunc(s, func(r rune) bool { return !unicode.IsPrint(r) }):
		return strconv.Quote(s)
	case duration.MatchString(s):
		return s
	case !unicode.IsLetter(first) && !strings.ContainsRune("_$(", first) || first == '_' && strings.ContainsAny(s, "0123456789"), // _1 is a number
		keyword.MatchString(s), strings.ContainsAny(s, ":#"), strings.HasSuffix(s, " "), nested && strings.ContainsAny(s, ",?[]{}"):
		return singleQuoted(s)
	}
	return s
}

// singleQuoted returns a text in quotes, as both YAML and SQL read them.
func singleQuoted(s string) string { return "'" + strings.ReplaceAll(s, "'", "''") + "'" }
