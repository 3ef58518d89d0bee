// Package leftout records what tests leave out for want of a program, a right or data. Go counts a skipped test as passed, so
// scripts run tests under jepsen/leftout.sh, which then reads the record and does not report success.
package leftout

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
)

// env names the file that gets a line for each thing that is left out.
const env = "WATERSHED_LEFT_OUT"

// Skip records what is left out and why, and skips the test.
func Skip(t testing.TB, what string, why any) {
	t.Helper()
	Note(t, what, why)
	t.SkipNow()
}

// Note records what is left out and why, for a test that continues without it.
func Note(t testing.TB, what string, why any) {
	t.Helper()
	line := strings.Join(strings.Fields(fmt.Sprintf("%s: %v", what, why)), " ")
	t.Log("LEFT OUT:", line)
	name := os.Getenv(env)
	if name == "" {
		return
	}
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	_, err = fmt.Fprintln(f, line)
	if err := errors.Join(err, f.Close()); err != nil {
		t.Fatal(err)
	}
}
