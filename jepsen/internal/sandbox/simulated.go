package sandbox

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/jepsen/internal/kernel"
	"github.com/watershed-db/watershed/jepsen/internal/network"
	"github.com/watershed-db/watershed/jepsen/internal/play"
	"github.com/watershed-db/watershed/jepsen/internal/report"
	"github.com/watershed-db/watershed/jepsen/s3"
)

// SimulationRole is the argument with which a Sandbox runs the simulator.
const SimulationRole = "-as-simulation"

// The variables that the simulator reads. All others are kept from it, since they would be a part of the history.
const (
	SeedEnv     = "WATERSHED_SIMULATOR_SEED"     // of a test
	ProfileEnv  = "WATERSHED_SIMULATOR_PROFILE"  // a file for a CPU profile
	SwitchesEnv = "WATERSHED_SIMULATOR_SWITCHES" // a file for the list of all switches between goroutines
)

// MaxSimulatedHeap bounds the live memory of all processes of a simulated play together.
const MaxSimulatedHeap = 3 << 30

const (
	// memoryDir is a file system in memory. It lists a directory in the same order in every run, which others don't.
	memoryDir   = "/dev/shm"
	optionsFile = "options.json"
	// slowestSimulation is how many times faster than the clock a long play runs at least.
	slowestSimulation = 5
)

// OpenSimulated makes a sandbox whose plays run in virtual time. Call UseSimulator before the first.
func OpenSimulated() (*Sandbox, error) {
	s, err := openIn(memoryDir)
	if err != nil {
		return nil, fmt.Errorf("the simulator keeps its files in %s: %w", memoryDir, err)
	}
	s.Network = network.Memory
	return s, nil
}

// UseSimulator names the simulator's binary.
func (s *Sandbox) UseSimulator(binary string) { s.simulator = binary }

// SimulatorEnvironment returns the whole environment of the simulator.
func SimulatorEnvironment() []string {
	return []string{"GOMAXPROCS=1", "GOGC=off", "GODEBUG=memprofilerate=0", "TZ=UTC", "AWS_EC2_METADATA_DISABLED=true",
		"TMPDIR=" + kernel.WorkingDir, s3.BinaryEnv + "=" + kernel.Executable,
		"WATERSHED_MUTANT=" + os.Getenv("WATERSHED_MUTANT"), ProfileEnv + "=" + os.Getenv(ProfileEnv), SwitchesEnv + "=" + os.Getenv(SwitchesEnv)}
}

// simulate runs a play in the simulator, and returns the CPU time that it has taken.
func (s *Sandbox) simulate(ctx context.Context, o play.Options, say func(string)) (cpu time.Duration, err error) {
	cmd := exec.Command(s.simulator, SimulationRole)
	cmd.Dir, cmd.Env, cmd.SysProcAttr = o.Dir, SimulatorEnvironment(), &syscall.SysProcAttr{Setpgid: true}
	if name := os.Getenv(SwitchesEnv); name != "" {
		switches, err := os.Create(name)
		if err != nil {
			return 0, err
		}
		defer switches.Close()
		cmd.Stderr = switches
	}
	o.Dir, o.Self, o.Builds.New = kernel.WorkingDir, kernel.Executable, kernel.Executable
	options, err := json.Marshal(o)
	if err := errors.Join(err, os.WriteFile(filepath.Join(cmd.Dir, optionsFile), options, 0o644)); err != nil {
		return 0, err
	}
	within := max(o.Schedule.Length, o.Schedule.Mended())/slowestSimulation + overtime
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	err = follow(ctx, cmd, say)
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		err = fmt.Errorf("it has not ended within %s: a goroutine may loop without waiting", within)
	}
	if cmd.ProcessState != nil {
		cpu = cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
	}
	return cpu, err
}

// ReadOptions returns the options of the play that the simulator was started for.
func ReadOptions() (o play.Options, err error) {
	text, err := os.ReadFile(optionsFile)
	if err != nil {
		return o, err
	}
	return o, json.Unmarshal(text, &o)
}

// PlayHere plays a schedule inside the simulator. It prints each phase on a line.
func PlayHere(ctx context.Context, o play.Options) *report.Play {
	play.AwaitItsTime(ctx, o)
	p := play.New(o)
	defer clock.Beside(ctx, func(ctx context.Context) {
		for clock.Sleep(ctx, time.Second) && !saveViolation(o.Dir, p) {
		}
	})()
	return p.Result(p.Run(ctx, func(phase string) { fmt.Println(phase) }))
}
