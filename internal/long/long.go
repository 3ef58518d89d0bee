// Package long keeps long tests out of a plain `go test ./...`, which has to end within minutes on two cores. They run under
// jepsen/suite.sh, which sets WATERSHED_LONG=1, and whenever -run names tests.
package long

import (
	"flag"
	"os"
	"testing"
)

// Env turns the long tests on.
const Env = "WATERSHED_LONG"

// Wanted reports whether long tests run. With -short they never do.
func Wanted() bool {
	return !testing.Short() && (os.Getenv(Env) == "1" || flag.Lookup("test.run").Value.String() != "")
}

// Test skips a test unless long tests are wanted. why says what takes its time.
func Test(t testing.TB, why string) {
	t.Helper()
	if !Wanted() {
		t.Skipf("a long test, since %s: jepsen/suite.sh runs it, and so does -run with its name", why)
	}
}
