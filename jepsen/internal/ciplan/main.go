// Command ciplan tells .ci/run which slow steps to run, and which tests they consist of. It runs in the repository's root.
//
//	ciplan list                all slow steps
//	ciplan choose SEED SPENT   the steps for the changed paths on standard input, after SPENT seconds; the reasons go to standard error
//	ciplan skip                the argument of `go test` that leaves out the tests which the simulator plays
//	ciplan tests STEP          the arguments of `go test` for a step, one on each line
package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
)

func main() {
	lines, err := run(os.Args[1:])
	if err != nil {
		fmt.Fprintln(os.Stderr, "ciplan:", err)
		os.Exit(1)
	}
	fmt.Println(strings.Join(lines, "\n"))
}

func run(args []string) ([]string, error) {
	t, err := readTable()
	if err != nil {
		return nil, err
	}
	switch {
	case len(args) == 1 && args[0] == "list":
		return names(t.Steps), nil
	case len(args) == 1 && args[0] == "skip":
		return skipSimulated()
	case len(args) == 3 && args[0] == "choose":
		spent, err := strconv.Atoi(args[2])
		if err != nil {
			return nil, fmt.Errorf("SPENT is a number of seconds: %w", err)
		}
		changed, err := io.ReadAll(os.Stdin)
		if err != nil {
			return nil, err
		}
		p := t.after(spent).choose(strings.Split(string(changed), "\n"), args[1])
		fmt.Fprint(os.Stderr, p)
		return names(p.steps()), nil
	case len(args) == 2 && args[0] == "tests":
		s, ok := lists.Find(t.Steps, func(s step) bool { return s.Name == args[1] })
		if !ok {
			return nil, fmt.Errorf("%s has no step %q", tablePath, args[1])
		}
		return s.testArguments()
	}
	return nil, errors.New("usage: ciplan list | choose SEED SPENT | skip | tests STEP")
}
