package dialect

import (
	"errors"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/watershed-db/watershed/processor/sql"
)

// secretWord is a part of the name of each option that may hold a secret.
const secretWord = `(?:passw|passphrase|pwd|secret|token|credential|jaas|user[._-]?info|authorization|connection[._-]?string|` +
	`(?:access|account|api|private|keystore|ssl|client)[._-]?key|headers?\.|properties\.\d+\.value)`

// quotedValue matches a text in any quotes. One that is not closed goes to the end of its line.
const quotedValue = `[eE]'(?:[^'\\]|\\.|'')*'|'(?:[^']|'')*'|"(?:[^"\\\n]|\\.|"")*"|\$\$(?s:.*?)\$\$|['"].*`

// gap matches spaces and comments.
const gap = `(?:\s|/\*(?s:.*?)\*/|--.*\n)*`

// secretOption and secretValue match what stands before and after the sign of an option.
const (
	secretOption = `(?i)` + secretWord + `[\w.-]*['"` + "`" + `]?` + gap
	secretValue  = gap + `(?:secret\s+\w+|(` + quotedValue + `|[^\s,;&)']+))`
)

// nextOption matches the name of the option below a comment. It is no value of the comment's last word.
const nextOption = `[ \t\r]*\n\s*'?[\w.-]+'?[ \t]*=\s*'`

// secrets match the text itself and not its tokens, so they find what is commented out, and what follows a mistake. The last group that
// matches is the secret.
var secrets = []*regexp.Regexp{
	regexp.MustCompile(`(?i)\bset\s+[\w.-]*` + secretWord + `[\w.-]*\s*(?:=|to\b)\s*(` + quotedValue + `|[^;\n]+)`),
	regexp.MustCompile(secretOption + `=(?:` + nextOption + `|` + secretValue + `)`),
	regexp.MustCompile(`(?m)^\s*'?[\w.-]*` + secretOption + `=` + secretValue),       // one that another match has taken for nextOption
	regexp.MustCompile(secretOption + `:(?:` + nextOption + `|` + secretValue + `)`), // apart, so that a comment's match can't swallow an option's
	regexp.MustCompile(`(?i)\bpassword(?:` + nextOption + `|'?\s+(` + quotedValue + `))`),
	regexp.MustCompile(`(?is)\bcreate\s+secret\b[^;]*?\bas\s+(` + quotedValue + `)`),
	regexp.MustCompile(`(?:://[^\s:/']*:|:thin:\w+/)([^\s']*)@`),
}

// hidden stands for a secret. It is a word, so that the script still parses.
const hidden = "REDACTED"

// Redact returns a script without its passwords. It has the same lines, and the same translation.
// Watershed's SQL has them only in comments, such as options that are left from another engine.
func Redact(text string) string {
	text = strings.TrimPrefix(text, "\ufeff")
	var computing []sql.Span
	if !IsScript(text) {
		computing, _ = sql.Tokens(text) // a text with a mistake is searched whole
	} else if parsed, err := sql.ParseScript(text); err == nil {
		computing = parsed.Computing
	}
	return hide(text, secretBytes(text, computing))
}

// Mask returns a text without all that looks like a password, also where that is a part of a query. It need not be SQL.
func Mask(text string) string { return hide(text, secretBytes(text, nil)) }

// MayHaveSecret reports whether a text, which need not be valid, has anything like a password or the name of one.
func MayHaveSecret(text string) bool { return Mask(text) != text || secretName.MatchString(text) }

func hide(text string, secret []bool) string {
	var b strings.Builder
	for i := range len(text) {
		switch {
		case !secret[i] || text[i] == '\n':
			b.WriteByte(text[i])
		case i == 0 || !secret[i-1]:
			b.WriteString(hidden)
		}
	}
	return b.String()
}

// secretBytes tells for each byte of a text whether it is part of a secret. What computes is none: WHERE token = 'x'.
func secretBytes(text string, computing []sql.Span) []bool {
	searched := []byte(text)
	character := 0
	for i := range searched {
		if utf8.RuneStart(text[i]) {
			character++
		}
		for len(computing) > 0 && computing[0].To <= character {
			computing = computing[1:]
		}
		if len(computing) > 0 && computing[0].From <= character {
			searched[i] = ','
		}
	}
	secret := make([]bool, len(text))
	for _, pattern := range secrets {
		for _, found := range pattern.FindAllSubmatchIndex(searched, -1) {
			from, to := withinQuotes(text, found[2], found[3])
			for i := from; i < to; i++ {
				secret[i] = true
			}
		}
	}
	return secret
}

// withinQuotes returns the bounds of a value without its quotes.
func withinQuotes(text string, from, to int) (int, int) {
	for _, opening := range []string{"'", `"`, "$$", "e'", "E'"} {
		if from >= 0 && strings.HasPrefix(text[from:to], opening) {
			from += len(opening)
			return from, from + len(strings.TrimSuffix(text[from:to], strings.TrimLeft(opening, "eE")))
		}
	}
	return from, to
}

// Quotable returns a text as messages may quote it. Where quotes or signs are missing, nobody knows where a secret ends. So each line
// that may have one is left out.
func Quotable(text string) string {
	if _, err := sql.Parse(text); err == nil && !IsScript(text) {
		return Redact(text)
	}
	if _, err := sql.ParseScript(text); err == nil && IsScript(text) {
		return Redact(text)
	}
	secret := secretBytes(text, nil)
	var lines []string
	follows := false // the line before has ended with a secret's name
	for line := range strings.SplitSeq(text, "\n") {
		suspect := follows || slices.Contains(secret[:len(line)], true) || secretName.MatchString(line)
		follows = secretName.MatchString(line) && !strings.ContainsAny(line, ",;")
		secret = secret[min(len(line)+1, len(secret)):]
		if suspect {
			line = hidden
		}
		lines = append(lines, line)
	}
	return strings.Join(lines, "\n")
}

// secretName matches the name of an option or a statement that has a secret.
var secretName = regexp.MustCompile(`(?i)['.][\w.-]*` + secretWord + `|create\s+secret`)

// WithoutSecrets returns the parser's error for a text. Such an error quotes what it finds, which may be a text that goes on in the next line.
func WithoutSecrets(text string, err error) error {
	e, ok := errors.AsType[*sql.Error](err)
	if !ok || e.Code != sql.Syntax {
		return err
	}
	lines := strings.Split(Quotable(text), "\n")
	written := strings.Split(text, "\n")
	from := min(e.Line, len(lines)) - 1
	to := from + 1
	if e.QuotesText {
		to = min(to+1, len(lines))
	}
	if !slices.Equal(lines[from:to], written[from:to]) {
		return sql.Errorf(e, e.Code, e.Expected, "a mistake, which is not quoted since a password may be near")
	}
	return err
}
