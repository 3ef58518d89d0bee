package jsonpath

import "testing"

func TestSpacedJSONHasSortedNamesAndDoubles(t *testing.T) {
	for text, want := range map[string]string{
		`{"b":1,"aa":[1,{"c":null}],"b":"\u00e9\n"}`: `{"aa": [1, {"c": null}], "b": "é\n"}`,
		`[ [], {} ,true]`: `[[], {}, true]`,
		`[1.50,1e2,-0,18446744073709551615,18446744073709551616,0.00001,1e-7]`: `[1.5, 100.0, -0.0, 18446744073709551615, 1.8446744073709552e19, 0.00001, 1e-7]`,
	} {
		if got := Read(text).Spaced(); got != want {
			t.Errorf("%s gives %s, want %s", text, got, want)
		}
	}
}
