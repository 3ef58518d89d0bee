package redact

import (
	"strings"

	"github.com/watershed-db/watershed/internal/phrases"
)

// Text returns what a caller below a level gets of a text: the known phrases in it, and a note that names the missing grant.
func Text(text string, needs Level) string {
	note := "details withheld: they need the role reader on the job"
	if needs == Records {
		note += " and on its topics"
	}
	return phrases.Of(text, note)
}

// quoteBegins divides a sentence that quotes nothing from a target's error. It is part of the text, so it survives when a call is forwarded.
const quoteBegins = ": checking its target: "

// Quote appends a target's error to a sentence about its sink, so that Quoted finds it.
func Quote(sentence string, err error) string { return sentence + quoteBegins + err.Error() }

// Quoted returns a text as a caller below the level Records gets it, if only a Quote in it may have data. All that follows counts as quoted.
func Quoted(text string) string {
	sentence, quote, found := strings.Cut(text, quoteBegins)
	if !found {
		return text
	}
	return sentence + quoteBegins + Text(quote, Records)
}
