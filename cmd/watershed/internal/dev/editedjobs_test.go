package dev

import (
	"strings"
	"testing"
)

func TestAFileCountsAsSavedOnceItStandsStillWithAnotherText(t *testing.T) {
	s := saves{taken: []byte("a")}
	var got []string
	for text := range strings.FieldsSeq("a a a half b b b a a touched a a") {
		if s.see([]byte(text)) {
			got = append(got, text)
		}
	}
	if strings.Join(got, " ") != "b a" {
		t.Errorf("saves: %q", got)
	}
}
