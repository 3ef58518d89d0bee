package jsonpath

import (
	"encoding/json"
	"testing"
	"unicode/utf8"
)

func FuzzPartsAreThoseThatADecoderFinds(f *testing.F) {
	for _, s := range []string{`{"a": 1, "b,\"]": {"c": [":"]}, "\u0061": "\\"}`, ` [ [], {} , "}", -1e3 ] `, `[ ]`, `{"a": "a"}`, `{"a":`} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		v := Read(s)
		var members map[string]json.RawMessage
		if utf8.ValidString(s) && json.Unmarshal([]byte(s), &members) == nil {
			for name, want := range members {
				if got := v.Member(name); got != Value(want) {
					t.Errorf("member %q is %s, want %s", name, got, want)
				}
			}
		}
		var items []json.RawMessage
		if json.Unmarshal([]byte(s), &items) == nil {
			for i, want := range append(items, nil) {
				if got := v.Item(i); got != Value(want) {
					t.Errorf("item %d is %s, want %s", i, got, want)
				}
			}
		}
	})
}

func TestAPathToSeveralValuesIsRefused(t *testing.T) {
	for _, s := range []string{"", "a", "$..a", "$.*", "$[*]", "$[0,1]", "$.a.length()", "$[?(@.a)]"} {
		if _, ok := Parse(s); ok {
			t.Errorf("%s is taken", s)
		}
	}
}
