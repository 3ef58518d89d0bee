// Command jepsen tests Watershed under faults. It plays seeded schedules against real processes, checks every promise from outside,
// and writes a report. README.md is its manual.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/pflag"
	"golang.org/x/term"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/jepsen/internal/play"
	"github.com/watershed-db/watershed/jepsen/internal/sandbox"
	"github.com/watershed-db/watershed/jepsen/internal/series"
	"github.com/watershed-db/watershed/jepsen/internal/verdict"
	"github.com/watershed-db/watershed/jepsen/internal/workload"
)

// The exit statuses.
const (
	held      = 0
	violated  = 1
	undecided = 2 // also if the test could not run, or was interrupted
)

func main() {
	if is, err := runRole(os.Args[1:]); is {
		if err != nil {
			fmt.Fprint(os.Stderr, err)
			os.Exit(undecided)
		}
		return
	}
	signals := []os.Signal{os.Interrupt, syscall.SIGTERM}
	if !signal.Ignored(syscall.SIGHUP) { // as it is under nohup
		signals = append(signals, syscall.SIGHUP)
	}
	ctx, stop := signal.NotifyContext(context.Background(), signals...)
	go followGo(ctx, stop)
	width, _, _ := term.GetSize(int(os.Stderr.Fd())) // 0 if it is no terminal
	status, err := run(ctx, os.Args[1:], os.Stdout, &series.Progress{Out: os.Stderr, Width: width})
	if err != nil {
		fmt.Fprintln(os.Stderr, "jepsen:", err)
	}
	os.Exit(status)
}

// runRole runs this process as one that the command starts for itself, if the arguments say so.
func runRole(args []string) (is bool, err error) {
	switch n := len(args); {
	case n == 2 && args[0] == sandbox.PlayRole:
		return true, sandbox.RunPlay(context.Background(), args[1])
	case n == 3 && args[0] == sandbox.ProbeRole:
		return true, sandbox.RunProbe(args[1], args[2])
	case n == 2 && args[0] == sandbox.JanitorRole:
		return true, sandbox.RunJanitor(args[1])
	case n > 0 && args[0] == play.BrokerRole:
		return true, play.RunBroker(context.Background(), args[1:])
	case n == 1 && args[0] == play.ProcessorRole:
		workload.ServeFunctions()
	}
	return false, nil
}

// underGo reports whether the go command has started this process.
func underGo() bool { return strings.Contains(os.Args[0], "go-build") }

// followGo calls stop when the go command that has started this process is gone. `go run` does not pass signals on.
func followGo(ctx context.Context, stop func()) {
	for parent := os.Getppid(); underGo() && clock.Sleep(ctx, time.Second); {
		if os.Getppid() != parent {
			stop()
		}
	}
}

func run(ctx context.Context, args []string, out io.Writer, progress *series.Progress) (status int, err error) {
	f := newFlags()
	o, err := f.parse(args)
	switch {
	case errors.Is(err, pflag.ErrHelp):
		f.help(out)
		return held, nil
	case err != nil:
		return undecided, err
	}
	o.Progress = progress
	if f.print {
		first, err := series.First(ctx, o)
		if err != nil {
			return undecided, err
		}
		fmt.Fprint(out, first)
		return held, nil
	}
	result, err := series.Run(ctx, o)
	if result == nil {
		return undecided, err
	}
	fmt.Fprintln(out)
	result.WriteText(out)
	if err == nil {
		fmt.Fprintln(out, "\nReport:", filepath.Join(o.Out, series.ReportFile))
	}
	switch worst := result.Status(); {
	case worst == verdict.Violated:
		return violated, err
	case worst != verdict.Held || result.Interrupted || err != nil:
		return undecided, err
	}
	return held, nil
}
