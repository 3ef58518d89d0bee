package strict

import (
	"strings"
	"testing"
)

func TestAGenerationKeepsItsNameHoweverLongThatOfItsJobIs(t *testing.T) {
	longest := strings.Repeat("a", 63)
	for _, name := range []string{"orders", "orders-v2", longest, longest + "-v12"} {
		if got := JobName(name); got != name {
			t.Errorf("%s is called %s", name, got)
		}
	}
	if got := JobName(longest + "a"); !IsName(got) {
		t.Errorf("a long view has the job %s", got)
	}
}
