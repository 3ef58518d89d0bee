// Package sandbox runs a play in a process of its own, so that nothing of it stays behind, however it ends. Where the system allows
// it, that process has its own namespaces: then its mounts, network devices and children end with it.
package sandbox

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"

	"github.com/watershed-db/watershed/jepsen/child"
	"github.com/watershed-db/watershed/jepsen/internal/network"
	"github.com/watershed-db/watershed/jepsen/internal/play"
	"github.com/watershed-db/watershed/jepsen/internal/report"
)

// The first arguments with which this program is run by a Sandbox.
const (
	PlayRole    = "-as-play"
	ProbeRole   = "-as-probe"
	JanitorRole = "-as-janitor"
)

// Sandbox is a temporary folder, and a way to start processes.
type Sandbox struct {
	Dir     string       // it is removed when this process ends, even by SIGKILL
	Network network.Mode // that plays can use
	// Why plays can't have network namespaces, mounts, or other clocks. Each is "" if they can.
	NoNamespaces, NoMounts, NoClocks string

	self      string
	simulator string // the binary that plays schedules in virtual time, if any
	isolated  bool   // plays get namespaces
	janitor   *exec.Cmd
	alive     io.Closer // the janitor's input
}

// Open makes a sandbox, and finds out what the system allows. With proxies it does not try network namespaces.
func Open(proxies bool) (*Sandbox, error) {
	s, err := openIn("")
	if err != nil {
		return nil, err
	}
	// `go run` removes its binary when it is interrupted, and PostgreSQL runs as another user.
	if err := errors.Join(s.copySelf(), os.Chmod(s.Dir, 0o755)); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	s.Network, s.NoNamespaces = network.Namespaces, "--proxies is given"
	if !proxies {
		s.NoNamespaces = s.probe(true, "network")
	}
	if s.NoNamespaces != "" {
		s.Network = network.Proxies
	}
	s.NoMounts = s.probe(true, "start")
	s.isolated = s.NoMounts == ""
	if s.isolated {
		s.NoMounts = s.probe(true, "mounts")
	}
	s.NoClocks = s.probe(s.isolated, "clocks")
	return s, nil
}

// openIn makes the sandbox's folder in a directory, or in the default one for temporary files.
func openIn(parent string) (s *Sandbox, err error) {
	s = new(Sandbox)
	s.self, err = os.Executable()
	if err != nil {
		return nil, err
	}
	s.Dir, err = os.MkdirTemp(parent, "jepsen")
	if err != nil {
		return nil, err
	}
	if err := s.startJanitor(); err != nil {
		return nil, errors.Join(err, os.RemoveAll(s.Dir))
	}
	return s, nil
}

func (s *Sandbox) copySelf() error {
	program, err := os.ReadFile(s.self)
	if err != nil {
		return err
	}
	s.self = filepath.Join(s.Dir, "jepsen")
	return os.WriteFile(s.self, program, 0o755)
}

// command returns a command that runs this program in a process group of its own, which Ctrl-C does not reach.
func (s *Sandbox) command(isolated bool, args ...string) *exec.Cmd {
	cmd := exec.Command(s.self, args...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if isolated {
		isolate(cmd.SysProcAttr, s.Network == network.Namespaces)
	}
	return cmd
}

// probe tries something in a new process, and returns why it can't be done, or "".
func (s *Sandbox) probe(isolated bool, what string) string {
	if isolated && !canIsolate {
		return "namespaces need Linux"
	}
	out, err := s.command(isolated, ProbeRole, what, s.Dir).CombinedOutput()
	if err != nil {
		return cmp.Or(string(out), "no namespaces can be made: "+cause(err).Error())
	}
	return ""
}

// cause leaves the program's name out of an error of its start.
func cause(err error) error {
	var errno syscall.Errno
	if errors.As(err, &errno) {
		return errno
	}
	return err
}

// resultFile is where a play leaves its result, in its folder.
const resultFile = "result.json"

// Play plays a schedule in a new process, in the folder o.Dir, and tells say each phase. If that process ends without a result, the
// play is undecided.
func (s *Sandbox) Play(ctx context.Context, o play.Options, say func(phase string)) *report.Play {
	o.Self, o.Network = s.self, s.Network
	result := &report.Play{Schedule: o.Schedule, Network: string(o.Network)}
	var ended error
	if s.simulator != "" {
		result.CPU, ended = s.simulate(ctx, o, say)
	} else {
		ended = s.run(ctx, o, say)
	}
	text, err := os.ReadFile(filepath.Join(o.Dir, resultFile))
	if err == nil {
		err = json.Unmarshal(text, result)
	}
	if err != nil {
		result.Trouble = fmt.Sprintf("the tester has ended without a result: %v", cmp.Or(ended, err))
	}
	return result
}

func (s *Sandbox) run(ctx context.Context, o play.Options, say func(string)) error {
	options, err := json.Marshal(o)
	if err != nil {
		return err
	}
	cmd := s.command(s.isolated, PlayRole, string(options))
	cmd.Env = append(os.Environ(), "TMPDIR="+o.Dir, "NO_PROXY=*", "no_proxy=*")
	if _, err := cmd.StdinPipe(); err != nil { // its end tells the play that this process is gone
		return err
	}
	return follow(ctx, cmd, say)
}

// follow runs a play's process to its end, and tells say each line that it prints.
func follow(ctx context.Context, cmd *exec.Cmd, say func(string)) error {
	phases, out, err := os.Pipe()
	if err != nil {
		return err
	}
	defer phases.Close()
	said := new(child.Tail)
	cmd.Stdout, cmd.Stderr = out, cmp.Or[io.Writer](cmd.Stderr, said)
	p, err := child.Start(cmd)
	if err = errors.Join(err, out.Close()); err != nil {
		return err
	}
	kill := func() { _ = syscall.Kill(-p.Pid(), syscall.SIGKILL) } // the group may be gone
	defer kill()
	defer context.AfterFunc(ctx, kill)()
	for lines := bufio.NewScanner(phases); lines.Scan(); {
		say(lines.Text())
	}
	if err := p.Err(); err != nil {
		return fmt.Errorf("%w: %.2000s", err, said)
	}
	return nil
}
