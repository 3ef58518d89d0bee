package strict

import "strings"

// Setting is some YAML that a message advises, such as `csv: {quotes: loose}`. An error wraps it with %w, so that it can be respelled for
// someone who writes SQL or flags.
type Setting string

// Error returns the YAML.
func (s Setting) Error() string { return string(s) }

// Respell returns the text of an error, with each Setting that it wraps as spell writes it.
func Respell(err error, spell func(Setting) string) string { return respell(err.Error(), err, spell) }

func respell(text string, err error, spell func(Setting) string) string {
	switch e := err.(type) {
	case Setting:
		return strings.Replace(text, string(e), spell(e), 1)
	case interface{ Unwrap() error }:
		return respell(text, e.Unwrap(), spell)
	case interface{ Unwrap() []error }:
		for _, inner := range e.Unwrap() {
			text = respell(text, inner, spell)
		}
	}
	return text
}
