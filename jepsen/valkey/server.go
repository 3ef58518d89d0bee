// Package valkey runs a real server of Valkey or Redis for tests, which can be killed and started again.
package valkey

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/valkey-io/valkey-go"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/leftout"
	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/jepsen/child"
	"github.com/watershed-db/watershed/jepsen/port"
)

// ProgramEnv names the server's program, if neither valkey-server nor redis-server is on the PATH.
const ProgramEnv = "WATERSHED_VALKEY"

// Password is that of the default user.
const Password = "not-a-secret-at-all"

// readyWithin is how long the server may take to answer.
const readyWithin = 2 * time.Minute

// ErrMissing says that no server is installed.
var ErrMissing = errors.New("there is no Valkey: put valkey-server or redis-server on the PATH, or set " + ProgramEnv)

// Server is a server, or what is left of it after Kill. It saves its data only when it is told to. Kill and Run are not safe for concurrent use.
type Server struct {
	dir     string
	port    int
	args    []string
	process *child.Process
}

// Program returns the server's program, or "".
func Program() string {
	for _, name := range []string{os.Getenv(ProgramEnv), "valkey-server", "redis-server"} {
		if found, err := exec.LookPath(name); err == nil {
			return found
		}
	}
	return ""
}

// Serve starts a server until the test ends. That makes the test a long one. It is skipped where none is installed.
func Serve(t testing.TB, settings ...string) *Server {
	t.Helper()
	long.Test(t, "it runs Valkey")
	s, err := Start(t.Context(), settings...)
	if errors.Is(err, ErrMissing) {
		leftout.Skip(t, "Valkey", err)
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Close)
	return s
}

// Start starts an empty server, with more lines for its configuration. If one of them begins with "sentinel", it is a sentinel.
func Start(ctx context.Context, settings ...string) (_ *Server, err error) {
	if Program() == "" {
		return nil, ErrMissing
	}
	s := new(Server)
	s.dir, err = os.MkdirTemp("", "valkey")
	if err != nil {
		return nil, err
	}
	s.args = []string{filepath.Join(s.dir, "server.conf")}
	if slices.ContainsFunc(settings, func(line string) bool { return strings.HasPrefix(line, "sentinel ") }) {
		s.args = append(s.args, "--sentinel")
	} else {
		settings = append([]string{`save ""`, "masterauth " + Password, "repl-diskless-sync-delay 0"}, settings...)
	}
	s.port, err = port.Reserve()
	if err == nil {
		err = os.WriteFile(s.args[0], fmt.Appendf(nil, "bind 127.0.0.1\nport %d\nrequirepass %s\n%s\n", s.port, Password, strings.Join(settings, "\n")), 0o600)
	}
	if err == nil {
		err = s.Run(ctx)
	}
	if err != nil {
		s.Close()
		return nil, fmt.Errorf("start Valkey: %w", err)
	}
	return s, nil
}

// Addr returns HOST:PORT.
func (s *Server) Addr() string { return port.Address(s.port) }

// HostAndPort returns the address as the server's commands and settings take it.
func (s *Server) HostAndPort() (host, number string) {
	host, _, _ = net.SplitHostPort(s.Addr())
	return host, strconv.Itoa(s.port)
}

// URL returns that of the default user. It stays the same over Kill and Run.
func (s *Server) URL() string { return "redis://default:" + Password + "@" + s.Addr() }

// Run starts the server on what it has saved, and waits until it answers.
func (s *Server) Run(ctx context.Context) (err error) {
	ctx, cancel := context.WithTimeout(ctx, readyWithin)
	defer cancel()
	output := new(child.Tail)
	cmd := exec.Command(Program(), s.args...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = s.dir, output, output
	s.process, err = child.Start(cmd)
	if err != nil {
		return err
	}
	for {
		if _, err = s.Try(ctx, "PING"); err == nil {
			return nil
		}
		if s.process.Ended() || !clock.Sleep(ctx, 10*time.Millisecond) {
			return fmt.Errorf("%w: %s", err, output)
		}
	}
}

// Kill ends the server as kill -9 does. It may be called twice.
func (s *Server) Kill() {
	if s.process != nil {
		s.process.Kill()
	}
}

// Forget removes what the server has saved, so that it is empty when it next starts.
func (s *Server) Forget() { _ = os.Remove(filepath.Join(s.dir, "dump.rdb")) }

// Close ends the server and removes its data.
func (s *Server) Close() {
	s.Kill()
	_ = os.RemoveAll(s.dir)
}

// Connect returns a client of the default user, which the caller closes.
func Connect(url string) (valkey.Client, error) {
	o, err := valkey.ParseURL(url)
	if err != nil {
		return nil, err
	}
	o.ForceSingleClient, o.DisableCache, o.DisableRetry, o.PipelineMultiplex = true, true, true, -1
	o.Dialer.Timeout, o.ConnWriteTimeout = time.Minute, time.Minute
	client, err := valkey.NewClient(o)
	if err != nil && client != nil {
		client.Close()
	}
	return client, err
}

// Try runs a command on a new connection.
func (s *Server) Try(ctx context.Context, command ...string) (any, error) {
	client, err := Connect(s.URL())
	if err != nil {
		return nil, err
	}
	defer client.Close()
	return client.Do(ctx, client.B().Arbitrary(command...).Build()).ToAny()
}

// Do runs a command that must succeed, and returns its answer as text: "" for none.
func (s *Server) Do(t testing.TB, command ...string) string {
	t.Helper()
	answer, err := s.Try(t.Context(), command...)
	if valkey.IsValkeyNil(err) {
		return ""
	}
	if err != nil {
		t.Fatalf("%s: %v", command[0], err)
	}
	return fmt.Sprint(answer)
}

// Rows returns the field row of each key that matches a pattern, by the key's name, as they are at one moment.
func Rows(ctx context.Context, url, pattern string) (map[string]string, error) {
	const script = `#!lua flags=no-writes
local all = {}
for _, name in ipairs(redis.call('KEYS', ARGV[1])) do
  all[#all + 1] = name
  all[#all + 1] = redis.call('HGET', name, 'row') or ''
end
return all`
	client, err := Connect(url)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	return client.Do(ctx, client.B().Eval().Script(script).Numkeys(0).Arg(pattern).Build()).AsStrMap()
}

// Rows is the function Rows for a server that must answer.
func (s *Server) Rows(t testing.TB, pattern string) map[string]string {
	t.Helper()
	rows, err := Rows(t.Context(), s.URL(), pattern)
	if err != nil {
		t.Fatal(err)
	}
	return rows
}
