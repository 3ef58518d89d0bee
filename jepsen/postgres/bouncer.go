package postgres

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/leftout"
	"github.com/watershed-db/watershed/jepsen/child"
	"github.com/watershed-db/watershed/jepsen/port"
)

const bouncerSettings = `[databases]
postgres = host=127.0.0.1 port=%d user=postgres password=%s
[pgbouncer]
listen_addr = 127.0.0.1
listen_port = %d
unix_socket_dir =
auth_type = any
pool_mode = transaction
default_pool_size = 1
`

// Bouncer runs PgBouncer in front of the server until the test ends, in transaction mode and with one connection. It returns the
// superuser's connection string. It skips the test where PgBouncer is not installed.
func (s *Server) Bouncer(t testing.TB) string {
	t.Helper()
	program, err := exec.LookPath("pgbouncer")
	if err != nil {
		program, err = exec.LookPath("/usr/sbin/pgbouncer")
	}
	if err != nil {
		leftout.Skip(t, "PgBouncer", "it is not installed")
	}
	// The server's user runs a copy, since the program may lie in a home folder that is closed to that user. Another process writes it: a
	// child of this one could inherit the open file, and keep it from being run.
	if out, err := exec.Command("install", "-m", "755", program, s.dir).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	at, err := port.Reserve()
	if err != nil {
		t.Fatal(err)
	}
	settings, err := s.Put("pgbouncer.ini", fmt.Appendf(nil, bouncerSettings, s.port, Password, at))
	if err != nil {
		t.Fatal(err)
	}
	cmd, output := exec.Command(filepath.Join(s.dir, "pgbouncer"), settings), new(child.Tail)
	cmd.Dir, cmd.SysProcAttr, cmd.Stderr = s.dir, &syscall.SysProcAttr{Credential: s.as}, output
	process, err := child.Start(cmd)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(process.Kill)
	ctx, cancel := context.WithTimeout(t.Context(), readyWithin)
	defer cancel()
	dsn := strings.Replace(s.DSN(), s.Addr(), port.Address(at), 1)
	for {
		conn, err := pgx.Connect(ctx, dsn)
		if err == nil {
			_ = conn.Close(ctx)
			return dsn
		}
		if process.Ended() || !clock.Sleep(ctx, 50*time.Millisecond) {
			t.Fatalf("PgBouncer: %v: %s", err, output)
		}
	}
}
