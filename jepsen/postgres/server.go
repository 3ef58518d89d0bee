// Package postgres runs a real PostgreSQL server for tests, which can be killed and started again on its data.
package postgres

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/leftout"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/jepsen/child"
	"github.com/watershed-db/watershed/jepsen/port"
)

// BinEnv names the folder with the programs initdb and postgres, if they are not in Debian's place or on the PATH.
const BinEnv = "WATERSHED_POSTGRES"

// Password is the password of the superuser postgres.
const Password = "not-a-secret-at-all"

// readyWithin is how long the server may take to recover and answer.
const readyWithin = 2 * time.Minute

// ErrMissing says that PostgreSQL is not installed.
var ErrMissing = errors.New("PostgreSQL is not installed: install version 15 or later, or set " + BinEnv)

// Server is a server, or what is left of it after Kill. It is not safe for concurrent use.
type Server struct {
	bin, dir string
	port     int
	as       *syscall.Credential // nil: as this process
	process  *child.Process
}

// Serve starts a server until the test ends. That makes the test a long one. It is skipped where PostgreSQL is not installed.
func Serve(t testing.TB) *Server {
	t.Helper()
	long.Test(t, "it runs PostgreSQL")
	s, err := Start(t.Context())
	if errors.Is(err, ErrMissing) {
		leftout.Skip(t, "PostgreSQL", err)
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Close)
	return s
}

// Start creates an empty server in a temporary folder and waits until it answers.
func Start(ctx context.Context) (*Server, error) { return start(ctx, (*Server).initialize) }

// Standby starts a server that follows s, as a copy of it, until the test ends. Its application_name is standby.
func (s *Server) Standby(t testing.TB) *Server {
	t.Helper()
	standby, err := start(t.Context(), func(next *Server) error {
		return next.complete("pg_basebackup", "--no-sync", "--checkpoint", "fast", "--write-recovery-conf", "--dbname", s.DSN()+"?application_name=standby")
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(standby.Close)
	return standby
}

// start starts a server on the data that fill makes.
func start(ctx context.Context, fill func(*Server) error) (_ *Server, err error) {
	s := &Server{bin: programs()}
	if s.bin == "" {
		return nil, ErrMissing
	}
	s.as, err = unprivileged()
	if err != nil {
		return nil, err
	}
	s.dir, err = os.MkdirTemp("", "postgres")
	if err != nil {
		return nil, err
	}
	s.port, err = port.Reserve()
	if err == nil {
		err = s.own(s.dir)
	}
	if err == nil {
		err = fill(s)
	}
	if err == nil {
		err = s.Run(ctx)
	}
	if err != nil {
		s.Close()
		return nil, fmt.Errorf("start PostgreSQL: %w", err)
	}
	return s, nil
}

// Available reports whether PostgreSQL is installed.
func Available() bool { return programs() != "" }

// programs returns the folder of the server's programs, or "".
func programs() string {
	if dir := os.Getenv(BinEnv); dir != "" {
		return dir
	}
	if found, _ := filepath.Glob("/usr/lib/postgresql/*/bin/initdb"); len(found) > 0 {
		return filepath.Dir(found[len(found)-1])
	}
	if found, err := exec.LookPath("initdb"); err == nil {
		return filepath.Dir(found)
	}
	return ""
}

// unprivileged returns the user to run the server as, since it refuses to run as root.
func unprivileged() (*syscall.Credential, error) {
	if os.Geteuid() != 0 {
		return nil, nil
	}
	u, err := user.Lookup("nobody")
	if err != nil {
		return nil, err
	}
	uid, _ := strconv.ParseUint(u.Uid, 10, 32)
	gid, _ := strconv.ParseUint(u.Gid, 10, 32)
	return &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}, nil
}

func (s *Server) initialize() error {
	password, err := s.Put("password", []byte(Password))
	if err != nil {
		return err
	}
	return s.complete("initdb", "--no-sync", "--no-locale", "-E", "UTF8", "-U", "postgres", "-A", "scram-sha-256", "--pwfile", password)
}

// complete runs one of the server's programs to its end.
func (s *Server) complete(program string, args ...string) error {
	if out, err := s.command(program, args...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", program, err, out)
	}
	return nil
}

// Put writes a file that the server alone can read, and returns its path.
func (s *Server) Put(name string, content []byte) (string, error) {
	path := filepath.Join(s.dir, name)
	if err := os.WriteFile(path, content, 0o600); err != nil {
		return "", err
	}
	return path, s.own(path)
}

func (s *Server) own(path string) error {
	if s.as == nil {
		return nil
	}
	return os.Chown(path, int(s.as.Uid), int(s.as.Gid))
}

func (s *Server) command(program string, args ...string) *exec.Cmd {
	cmd := exec.Command(filepath.Join(s.bin, program), append([]string{"-D", filepath.Join(s.dir, "data")}, args...)...)
	cmd.Dir, cmd.SysProcAttr = s.dir, &syscall.SysProcAttr{Credential: s.as}
	return cmd
}

// Addr returns HOST:PORT.
func (s *Server) Addr() string { return port.Address(s.port) }

// DSN returns the superuser's connection string. It stays the same over Kill and Run.
func (s *Server) DSN() string { return s.As("postgres", Password) }

// As returns a role's connection string.
func (s *Server) As(role, password string) string {
	return fmt.Sprintf("postgres://%s:%s@%s/postgres", role, password, s.Addr())
}

// Run starts the server and waits until it answers. It tries again while processes of a killed one are still there.
func (s *Server) Run(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, readyWithin)
	defer cancel()
	output := new(child.Tail)
	for {
		if s.process == nil || s.process.Ended() {
			cmd := s.command("postgres", "-p", strconv.Itoa(s.port), "-h", "127.0.0.1", "-k", "", "-c", "dynamic_shared_memory_type=mmap")
			cmd.Stdout, cmd.Stderr = output, output
			p, err := child.Start(cmd)
			if err != nil {
				return err
			}
			s.process = p
		}
		conn, err := pgx.Connect(ctx, s.DSN())
		if err == nil {
			return conn.Close(ctx)
		}
		if !clock.Sleep(ctx, 50*time.Millisecond) {
			return fmt.Errorf("%w: %s", err, output)
		}
	}
}

// Kill ends the server and all its processes as kill -9 does. It may be called twice.
func (s *Server) Kill() {
	if s.process == nil || s.process.Ended() {
		return
	}
	s.process.Signal(syscall.SIGSTOP) // so that it starts no more, and reaps none
	if text, err := os.ReadFile(filepath.Join(s.dir, "data", "postmaster.pid")); err == nil {
		pid, _, _ := strings.Cut(string(text), "\n")
		children, _ := os.ReadFile(filepath.Join("/proc", pid, "task", pid, "children")) // elsewhere they end by themselves
		for _, word := range strings.Fields(string(children)) {
			if n, err := strconv.Atoi(word); err == nil {
				_ = syscall.Kill(n, syscall.SIGKILL)
			}
		}
	}
	s.process.Kill()
}

// Close ends the server and removes its data.
func (s *Server) Close() {
	if s.process != nil && !s.process.Ended() {
		s.process.Signal(syscall.SIGQUIT) // unlike SIGKILL, it releases the shared memory
		<-s.process.Done()
	}
	_ = os.RemoveAll(s.dir)
}

// Query runs SQL as the superuser, and returns the rows of its last statement: a line for each, with | between columns.
func (s *Server) Query(t testing.TB, sql string) string {
	t.Helper()
	conn, err := pgx.Connect(t.Context(), s.DSN()+"?timezone=UTC&default_transaction_read_only=off")
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(t.Context())
	results, err := conn.PgConn().Exec(t.Context(), sql).ReadAll()
	if err != nil {
		t.Fatalf("%s: %v", sql, err)
	}
	var lines []string
	for _, row := range results[len(results)-1].Rows {
		cells := lists.Map(row, func(cell []byte) string { return string(cell) })
		lines = append(lines, strings.Join(cells, "|"))
	}
	return strings.Join(lines, "\n")
}
