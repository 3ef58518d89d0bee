package config

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

func TestOnlyTheEditionOfTheDefaultsIsAccepted(t *testing.T) {
	example, err := os.ReadFile("../../../deploy/node.yaml")
	if err != nil {
		t.Fatal(err)
	}
	for line, want := range map[string]string{
		"edition: 2027":          "<nil>",
		"edition: '2027'":        "<nil>",
		"edition: none":          "kafka.form = 'rows'",
		"compatibility: release": "expected no such setting",
	} {
		if _, err := Parse("node.yaml", []byte(string(example)+line+"\n")); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: %v, want %s", line, err, want)
		}
	}
}
