package outcome

import (
	"cmp"
	"errors"
	"regexp"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/processor/decode"
	"github.com/watershed-db/watershed/processor/expr"
)

// Summary says what is wrong with a record, and quotes none of its values.
type Summary struct {
	Kind    string
	Columns []string
	Place   string // of the expression that has failed, in the job's file
}

var kindsOfCodes = map[expr.Code]string{
	expr.NoNumber:   "a value is not a number",
	expr.Misspelled: "a text is not a number",
	expr.Unusable:   "a value does not fit its column",
	expr.ByZero:     "division by zero",
	expr.OutOfRange: "a value is out of range",
}

// knownKinds matches the parts of reasons that are fixed words.
var knownKinds = regexp.MustCompile(strings.Join([]string{
	regexp.QuoteMeta(Ahead), TooLate, TooEarly, Closed, "it ends its processor", "is null or absent", "is absent", "is no time",
	"the key takes more than", "an expression fails", "too large",
}, "|"))

var words = regexp.MustCompile(`[\pL\pN_$.-]+`)

// Summarize returns the summary of a Decision's Reason. cause is the error behind it, or nil. fields are those that the job reads.
func Summarize(reason string, cause error, fields []string) Summary {
	s := Summary{Kind: cmp.Or(knownKinds.FindString(reason), "other")}
	var read []*expr.Node
	if e, ok := errors.AsType[*decode.SyntaxError](cause); ok {
		return Summary{Kind: "malformed: " + string(e.Flaw)}
	}
	if e, ok := errors.AsType[*expr.EvalError](cause); ok {
		s.Kind, s.Place, read = cmp.Or(kindsOfCodes[e.Code], "an expression fails"), cmp.Or(e.Place, e.Where), e.Fields()
	}
	if e, ok := errors.AsType[*expr.ArgumentError](cause); ok {
		s.Kind, read = "an aggregate rejects a value", e.Fields()
	}
	named := words.FindAllString(reason, -1)
	for _, field := range fields {
		isRead := slices.ContainsFunc(read, func(n *expr.Node) bool { return n.Name == field })
		if isRead || (read == nil && slices.Contains(named, field)) {
			s.Columns = append(s.Columns, field)
		}
	}
	return s
}
