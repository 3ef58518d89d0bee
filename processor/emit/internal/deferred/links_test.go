package deferred

import "testing"

// Users' databases store places. Unicode 15.0 has neither U+A7CB nor its lower case, so it is quoted with an escape.
func TestAPlaceDoesNotDependOnTheUnicodeVersionOfGo(t *testing.T) {
	got := placeOf("Shop", "T\ua7cb", []Cell{{"K", []byte("\u00c4\ua7cb")}})
	if want := hash([]byte(`"shop" "t\ua7cb"["k" "ä\ua7cb"]`)); got != want {
		t.Errorf("the place is %s, want %s", got, want)
	}
}
