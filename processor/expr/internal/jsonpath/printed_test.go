package jsonpath

import (
	"strings"
	"testing"
)

func TestJSONIsPrintedAsPostgreSQLPrintsJSONB(t *testing.T) {
	for text, want := range map[string]string{
		`{"b":1,"aa":[1,{"c":null}],"b":"\u00e9\n\b\u001f\/<\u2028"}`: "{\"b\": \"é\\n\\b\\u001f/<\u2028\", \"aa\": [1, {\"c\": null}]}",
		`[ [], {} ,true]`: `[[], {}, true]`,
		`[1.50,1e2,1.50E+1,-0,-0.0,0e3,-1e-3,0.001e2,18446744073709551616]`: `[1.50, 100, 15.0, 0, 0.0, 0, -0.001, 0.1, 18446744073709551616]`,
	} {
		if got := Read(text).Printed(1000); got != want {
			t.Errorf("%s gives %s, want %s", text, got, want)
		}
	}
}

func TestPrintingStopsAtItsLimit(t *testing.T) {
	many := "[" + strings.Repeat("1e400,", 1000) + "1]"
	if got := Read(many).Printed(1000); len(got) <= 1000 || len(got) > len(many) {
		t.Errorf("%d bytes are printed", len(got))
	}
}
