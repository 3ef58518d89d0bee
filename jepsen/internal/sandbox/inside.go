package sandbox

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime/debug"
	"runtime/metrics"
	"syscall"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/jepsen/internal/disk"
	"github.com/watershed-db/watershed/jepsen/internal/network"
	"github.com/watershed-db/watershed/jepsen/internal/play"
	"github.com/watershed-db/watershed/jepsen/internal/report"
	"github.com/watershed-db/watershed/jepsen/internal/skew"
)

// Bounds on a play. Beyond them it is undecided, but keeps what it has found.
const (
	maxHeap = 2 << 30
	// overtime is how much longer than its steps a play may take. Each of its waits has a bound, so only a defect of the tester gets here.
	overtime = 30 * time.Minute
)

// RunPlay runs this process as a play, with the argument after PlayRole. It prints each phase on a line.
func RunPlay(ctx context.Context, options string) error {
	var o play.Options
	if err := errors.Join(json.Unmarshal([]byte(options), &o), enter()); err != nil {
		return err
	}
	debug.SetMemoryLimit(maxHeap)
	p, ended := play.New(o), make(chan error, 3)
	go func() { ended <- p.Run(ctx, func(phase string) { fmt.Println(phase) }) }()
	go func() { ended <- watchBounds(ctx, 2*max(o.Schedule.Length, o.Schedule.Mended())+overtime, maxHeap) }()
	go func() {
		_, _ = io.Copy(io.Discard, os.Stdin) // it ends with the process that has started this one
		_ = syscall.Kill(0, syscall.SIGKILL)
		os.Exit(1) // the first process of a namespace can't signal itself
	}()
	for saved := false; ; {
		select {
		case err := <-ended:
			return SaveResult(o.Dir, p.Result(err))
		case <-time.After(time.Second):
		}
		saved = saved || saveViolation(o.Dir, p)
	}
}

// saveViolation saves the result so far if it has a violation, which must outlive this process however that ends.
func saveViolation(dir string, p *play.Play) (saved bool) {
	return p.Violated() && SaveResult(dir, p.Result(errors.New("it was cut short after a violation"))) == nil
}

// SaveResult leaves a play's result for the sandbox.
func SaveResult(dir string, result *report.Play) error {
	text, err := json.Marshal(result)
	if err != nil {
		return err
	}
	name := filepath.Join(dir, resultFile)
	if err := os.WriteFile(name+".next", text, 0o644); err != nil {
		return err
	}
	return os.Rename(name+".next", name)
}

// watchBounds returns when this process has run for too long, or holds too many bytes.
func watchBounds(ctx context.Context, within time.Duration, bytes uint64) error {
	ctx, cancel := context.WithTimeoutCause(ctx, within, fmt.Errorf("it has not ended within %s", within))
	defer cancel()
	live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	for clock.Sleep(ctx, 200*time.Millisecond) {
		if metrics.Read(live); live[0].Value.Uint64() > bytes {
			return fmt.Errorf("the checkers need more than %d MiB of memory: play a shorter or smaller schedule", bytes>>20)
		}
	}
	return context.Cause(ctx)
}

// RunProbe tries what the first argument after ProbeRole names. The second is a folder to use.
func RunProbe(what, dir string) error {
	if err := enter(); err != nil {
		return err
	}
	switch what {
	case "network":
		n, err := network.New(network.Namespaces, 0)
		if err == nil {
			_, err = n.AddHost("probe")
			n.Close()
		}
		return err
	case "mounts":
		backing, at := filepath.Join(dir, "backing"), filepath.Join(dir, "disk")
		if err := errors.Join(os.Mkdir(backing, 0o700), os.Mkdir(at, 0o700)); err != nil {
			return err
		}
		d, err := disk.Mount(backing, at)
		if err != nil {
			return err
		}
		return d.Close()
	case "clocks":
		return skew.Available()
	}
	return nil
}
