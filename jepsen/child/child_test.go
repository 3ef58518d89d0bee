package child

import (
	"fmt"
	"os/exec"
	"testing"
	"time"
)

func TestTailKeepsTheEnd(t *testing.T) {
	var w Tail
	for i := range 5000 {
		fmt.Fprintf(&w, "line %d\n", i)
	}
	s := w.String()
	if len(s) > maxTail || s[len(s)-9:] != "line 4999" {
		t.Errorf("kept %d bytes, ending in %q", len(s), s[len(s)-9:])
	}
}

func TestStopKillsAChildThatIgnoresItsSignal(t *testing.T) {
	p, err := Start(exec.Command("sh", "-c", "trap '' TERM; echo; while :; do sleep 0.01; done"))
	if err != nil {
		t.Fatal(err)
	}
	if p.Ended() || p.Stop(time.Millisecond) && p.Err() == nil || !p.Ended() || p.Err() == nil {
		t.Errorf("stopped, it has ended with %v", p.Err())
	}
}
