// Package long keeps long tests out of a plain `go test ./...`, which has to end within minutes on two cores. They run under
// jepsen/suite.sh, which sets WATERSHED_LONG=1, and whenever -run names tests.
package long

import (
	"flag"
	"iter"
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

// Rounds yields the numbers below n if long tests are wanted, and otherwise every third. Tests often choose a variant by the
// lowest bits of a round's number, and these then still differ.
func Rounds[N int | uint64](n N) iter.Seq[N] {
	step := N(3)
	if Wanted() {
		step = 1
	}
	return func(yield func(N) bool) {
		for i := N(0); i < n && yield(i); i += step {
		}
	}
}

// FewerChecks has rapid check each property of a test 20 times, unless long tests are wanted or -rapid.checks sets another number.
// The test must not be a parallel one.
func FewerChecks(t testing.TB) {
	t.Helper()
	checks := flag.Lookup("rapid.checks")
	if Wanted() || checks.Value.String() != checks.DefValue {
		return
	}
	set := func(value string) {
		if err := checks.Value.Set(value); err != nil {
			t.Fatal(err)
		}
	}
	set("20")
	t.Cleanup(func() { set(checks.DefValue) })
}
