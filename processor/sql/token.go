package sql

import (
	"regexp"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

type tokenKind uint8

const (
	end    tokenKind = iota
	word             // a keyword, or a name without quotes
	quoted           // a name in quotes
	text
	number
	param
	symbol
	hint // only in a script
)

// token is one word or sign. The text of a word is in lower case, and that of a name or a text is without its quotes.
type token struct {
	Pos
	kind          tokenKind
	text, written string
}

// String names the token in a message.
func (t token) String() string {
	if t.kind == end {
		return "the end of the text"
	}
	if runes := []rune(t.written); len(runes) > 40 {
		t.written = string(runes[:40]) + "..."
	}
	if t.kind == text || t.kind == quoted {
		return strings.Join(strings.Fields(t.written), " ")
	}
	return strconv.Quote(t.written)
}

// symbols has the longer of two signs with one beginning first.
var symbols = strings.Fields("!~~* !~~ ~~* ~~ !~* ->> #>> #> @> <@ ^@ ?| ?& <<= >>= << :: <= >= <> != == => -> || && !~ ~* ( ) [ ] , ; . + - * / % ^ = < > ~ ? { } : & | # !")

// scanner cuts a text into tokens.
type scanner struct {
	rest   string
	at     Pos
	script bool // it also has hints, and values of SET such as 10s
}

// scan returns the tokens of a text. The last one is its end.
func scan(source string) []token { return scanAs(source, false) }

// scanAs is scan for a text that may be a script.
func scanAs(source string, script bool) []token {
	s := scanner{strings.TrimPrefix(source, "\ufeff"), Pos{Line: 1, Column: 1, Character: 1}, script}
	if len(source) > MaxBytes {
		fail(s.at, TooComplex, "at most 1 MiB", "the text has %d bytes", len(source))
	}
	for i, r := range s.rest {
		if r == 0 || r == utf8.RuneError && !strings.HasPrefix(s.rest[i:], "\ufffd") {
			s.take(i)
			fail(s.at, Syntax, "a text in UTF-8", "invalid byte sequence for encoding UTF8: 0x%02x", s.rest[0])
		}
	}
	return s.tokens()
}

func (s *scanner) tokens() (tokens []token) {
	for {
		s.skipSpace()
		if len(tokens) == maxTokens {
			fail(s.at, TooComplex, "at most 100,000 words and signs", "the text is too long")
		}
		tokens = append(tokens, s.token())
		if tokens[len(tokens)-1].kind == end {
			return tokens
		}
	}
}

// take moves past n bytes, and returns them.
func (s *scanner) take(n int) string {
	taken := s.rest[:n]
	for i, r := range taken {
		s.at.Character++
		s.at.Column++
		if r == '\n' || r == '\r' && !strings.HasPrefix(s.rest[i+1:], "\n") {
			s.at.Line, s.at.Column = s.at.Line+1, 1
		}
	}
	s.rest = s.rest[n:]
	return taken
}

// span returns where the characters from a byte on cease to pass a test.
func (s *scanner) span(from int, passes func(rune) bool) int {
	return len(s.rest) - len(strings.TrimLeftFunc(s.rest[from:], passes))
}

func (s *scanner) skipSpace() {
	for {
		s.take(s.span(0, unicode.IsSpace))
		switch {
		case s.script && strings.HasPrefix(s.rest, "/*+"):
			return
		case strings.HasPrefix(s.rest, "--"), s.script && strings.HasPrefix(s.rest, `\`) && psqlOutput.MatchString(s.rest):
			s.take(s.span(0, func(r rune) bool { return r != '\n' && r != '\r' }))
		case strings.HasPrefix(s.rest, "/*"):
			s.skipComment()
		default:
			return
		}
	}
}

// psqlOutput matches a line with one of psql's commands that only say what it prints, and when it stops.
var psqlOutput = regexp.MustCompile(`^\\(echo|timing|pset|x|set ON_ERROR_STOP)\b[^\\\r\n]*([\r\n]|$)`)

var psqlQuit = regexp.MustCompile(`^\\q(uit)?\b`)

// skipComment moves past /* */, which may nest.
func (s *scanner) skipComment() {
	for i, depth := 2, 1; i+1 < len(s.rest); i++ {
		switch s.rest[i : i+2] {
		case "/*":
			i, depth = i+1, depth+1
		case "*/":
			i, depth = i+1, depth-1
		}
		if depth == 0 {
			s.take(i + 1)
			return
		}
	}
	fail(s.at, Syntax, "*/", "unterminated /* comment")
}

func isDigit(r rune) bool { return '0' <= r && r <= '9' }

func inWord(r rune) bool {
	return r == '_' || r == '$' || unicode.IsLetter(r) || unicode.IsDigit(r) || unicode.IsMark(r)
}

func (s *scanner) token() token {
	t := token{Pos: s.at}
	if s.rest == "" {
		return t
	}
	first, size := utf8.DecodeRuneInString(s.rest)
	second, _ := utf8.DecodeRuneInString(s.rest[size:])
	switch {
	case s.script && strings.HasPrefix(s.rest, "/*+"):
		t.kind = hint
		after := *s
		after.skipComment()
		size = len(s.rest) - len(after.rest)
		t.text = s.rest[len("/*+") : size-len("*/")]
	case first == '$' && dollarQuote.MatchString(s.rest):
		t.kind = text
		t.text, size = s.inDollars()
	case s.script && psqlQuit.MatchString(s.rest):
		t.kind = word
		t.text = "quit"
		size = len(psqlQuit.FindString(s.rest))
	case s.script && withUnit.MatchString(s.rest):
		t.kind = word
		t.text = withUnit.FindString(s.rest)
		size = len(t.text)
	case first == '\'':
		t.kind = text
		t.text, size = s.inQuotes(0, false)
	case (first == 'e' || first == 'E') && second == '\'':
		t.kind = text
		t.text, size = s.inQuotes(1, true)
	case first == '"' || first == '`':
		t.kind = quoted
		t.text, size = s.inQuotes(0, false)
		if t.text == "" {
			fail(t, Syntax, "a name, or '' for the empty text", "zero-length delimited identifier")
		}
	case isDigit(first) || first == '.' && isDigit(second):
		t.kind, size = number, s.number()
		t.text = s.rest[:size]
	case first == '$' && isDigit(second):
		t.kind, size = param, s.span(1, isDigit)
		t.text = s.rest[1:size]
	case inWord(first):
		t.kind, size = word, s.span(0, inWord)
		t.text = strings.Map(lowerASCII, s.rest[:size])
	default:
		t.kind, t.text = symbol, s.symbol(first)
		size = len(t.text)
	}
	t.written = s.take(size)
	return t
}

var withUnit = regexp.MustCompile(`^\d+(?i:ms|s|sec|m|min|h|d|[kmg]b?)\b`)

var dollarQuote = regexp.MustCompile(`^\$([\pL_][\pL\d_]{0,62})?\$`)

// inDollars returns what stands between the $$ or $tag$ that comes next and its partner, and where that ends.
func (s *scanner) inDollars() (string, int) {
	quote := dollarQuote.FindString(s.rest)
	inner, _, closed := strings.Cut(s.rest[len(quote):], quote)
	if !closed {
		fail(s.at, Syntax, "a closing "+quote, "unterminated dollar-quoted string")
	}
	return inner, len(inner) + 2*len(quote)
}

// lowerASCII folds as PostgreSQL does, which leaves other letters alone.
func lowerASCII(r rune) rune {
	if 'A' <= r && r <= 'Z' {
		return r + 'a' - 'A'
	}
	return r
}

func (s *scanner) symbol(first rune) string {
	for _, sign := range symbols {
		if strings.HasPrefix(s.rest, sign) {
			return sign
		}
	}
	expected := ""
	switch first {
	case '‘', '’', '‚', '´':
		expected = "the straight quote ' around a text; a word processor may have replaced it"
	case '“', '”', '„':
		expected = `the straight quote " around a name, or ' around a text; a word processor may have replaced it`
	case '–', '—', '−':
		expected = "the minus sign -, or -- before a comment; a word processor may have replaced it"
	}
	fail(s.at, Syntax, expected, "unexpected character %q (%U)", first, first)
	return ""
}

// number returns the length of the number that comes next.
func (s *scanner) number() int {
	n := s.span(0, isDigit)
	if strings.HasPrefix(s.rest[n:], ".") {
		n = s.span(n+1, isDigit)
	}
	if n+1 < len(s.rest) && s.rest[n]|0x20 == 'e' {
		digits := n + 1
		if s.rest[digits] == '+' || s.rest[digits] == '-' {
			digits++
		}
		if after := s.span(digits, isDigit); after > digits {
			n = after
		}
	}
	if after := s.span(n, inWord); after > n {
		fail(s.at, Syntax, "a space after the number, or quotes: '30s', INTERVAL '30' SECOND", "trailing junk after numeric literal %s", token{kind: word, written: s.rest[:after]})
	}
	return n
}

// inQuotes returns what stands between the quote at a byte and its partner, and where that ends. A doubled quote is one.
func (s *scanner) inQuotes(from int, escapes bool) (string, int) {
	var b strings.Builder
	quote := s.rest[from]
	for i := from + 1; i < len(s.rest); i++ {
		switch c, more := s.rest[i], i+1 < len(s.rest); {
		case c == '\\' && escapes && more:
			i += s.escape(&b, s.rest[i:]) - 1
		case c != quote:
			b.WriteByte(c)
		case more && s.rest[i+1] == quote:
			b.WriteByte(c)
			i++
		case !utf8.ValidString(b.String()):
			fail(s.at, Syntax, "UTF-8", "the escapes of this text give other bytes")
		default:
			return b.String(), i + 1
		}
	}
	expected := "a closing " + string(quote)
	if strings.ContainsAny(s.rest, "’”") {
		expected += "; a word processor may have replaced it by a curly one"
	}
	fail(s.at, Syntax, expected, "unterminated quoted string or identifier")
	return "", 0
}

// escape writes what the backslash at the start of rest stands for, and returns how many bytes it takes.
func (s *scanner) escape(b *strings.Builder, rest string) int {
	if !strings.ContainsRune("bfnrtuUx01234567", rune(rest[1])) {
		b.WriteByte(rest[1])
		return 2
	}
	r, multibyte, tail, err := strconv.UnquoteChar(rest, 0)
	switch {
	case err != nil || r == 0:
		fail(s.at, Syntax, `\n, \t, \x41, \101 or \u0041`, "invalid escape sequence in string")
	case multibyte:
		b.WriteRune(r)
	default:
		b.WriteByte(byte(r))
	}
	return len(rest) - len(tail)
}
