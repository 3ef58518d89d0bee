// Package guest is the simulator's program: it boots the simulated kernel, and plays one schedule or runs one test on it.
package guest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"runtime"
	"runtime/pprof"
	"strconv"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/watershed-db/watershed/jepsen/internal/kernel"
	"github.com/watershed-db/watershed/jepsen/internal/network"
	"github.com/watershed-db/watershed/jepsen/internal/play"
	"github.com/watershed-db/watershed/jepsen/internal/report"
	"github.com/watershed-db/watershed/jepsen/internal/sandbox"
	"github.com/watershed-db/watershed/jepsen/internal/workload"
)

// Runtime is the overlay of Go's runtime.
type Runtime interface {
	kernel.Scheduler
	// Run runs f in virtual time. It returns the number of switches between goroutines, and a hash of them.
	Run(s Settings, f func()) (switches, history uint64)
}

// Settings are those of the runtime, which describes them.
type Settings struct {
	Seed, Shuffle     uint64
	Slack             time.Duration
	Headroom, MaxHeap uint64
	LogSwitches       bool
}

// Guest is the simulator's program.
type Guest struct {
	Runtime   Runtime
	Watershed kernel.Program
}

// Main plays the schedule that a sandbox has put into the working directory. It also tells its version, as watershed does.
func (g Guest) Main(args []string) (status int) {
	var err error
	switch {
	case len(args) == 1 && args[0] == "version":
		return g.Watershed(context.Background(), args, os.Stdin, os.Stdout, os.Stderr)
	case len(args) == 1 && args[0] == sandbox.SimulationRole:
		err = g.play()
	default:
		err = errors.New("this is the simulator: run it by `go run ./jepsen --simulate --watershed FILE`")
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 2
	}
	return 0
}

func (g Guest) play() error {
	o, err := sandbox.ReadOptions()
	if err != nil {
		return err
	}
	var result *report.Play
	history, err := g.run(o.Schedule.Seed, func() { result = sandbox.PlayHere(context.Background(), o) })
	if err != nil {
		return err
	}
	result.History = history
	return sandbox.SaveResult(o.Dir, result)
}

// Test runs the tests of a test binary. Processes stay behind, so each test needs a run of its own.
func (g Guest) Test(run func() int) (status int) {
	seed, _ := strconv.ParseUint(os.Getenv(sandbox.SeedEnv), 10, 64) // 0 is a seed too
	_, err := g.run(seed, func() {
		if _, err := network.New(network.Memory, seed); err != nil {
			panic(err) // this mode needs nothing
		}
		status = run()
	})
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 2
	}
	return status
}

// run runs f as the first process, and returns the name of the history.
func (g Guest) run(seed uint64, f func()) (history string, err error) {
	if runtime.GOMAXPROCS(0) != 1 || os.Getenv("GOGC") != "off" {
		return "", errors.New("the simulator needs GOMAXPROCS=1 and GOGC=off")
	}
	if name := os.Getenv(sandbox.ProfileEnv); name != "" {
		profile, err := os.Create(name)
		if err := cmp.Or(err, pprof.StartCPUProfile(profile)); err != nil {
			return "", err
		}
		defer pprof.StopCPUProfile()
	}
	vfs.Default = withoutLocks{vfs.Default}
	settings := Settings{Seed: seed, Shuffle: 4, Slack: 200 * time.Microsecond, Headroom: 256 << 20, MaxHeap: sandbox.MaxSimulatedHeap,
		LogSwitches: os.Getenv(sandbox.SwitchesEnv) != ""}
	switches, hash := g.Runtime.Run(settings, func() {
		kernel.Boot(g.Runtime, network.Clients, g.program)
		time.Sleep(rand.N(time.Minute)) // many timers follow the wall clock
		f()
	})
	return fmt.Sprintf("%016x after %d switches", hash, switches), nil
}

// program is the main function of all simulated processes.
func (g Guest) program(ctx context.Context, args []string, stdin io.Reader, stdout, stderr io.Writer) int {
	switch args[0] {
	case play.BrokerRole:
		fmt.Fprintln(stderr, play.RunBroker(ctx, args[1:]))
	case play.ProcessorRole:
		workload.ServeFunctions()
	case "--port": // the first argument of the S3 server
		fmt.Fprintln(stderr, http.ListenAndServe(args[1], theBucket))
	default:
		return g.Watershed(ctx, args, stdin, stdout, stderr)
	}
	return 1
}

// withoutLocks leaves out Pebble's global list of locked files, which a killed process could not clear.
type withoutLocks struct{ vfs.FS }

func (withoutLocks) Lock(name string) (io.Closer, error) { return os.Create(name) }
