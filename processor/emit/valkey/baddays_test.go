package valkey

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/jepsen/port"
	"github.com/watershed-db/watershed/jepsen/valkey"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/emit/emittest"
	"github.com/watershed-db/watershed/processor/rows"
)

func open(t *testing.T, opener *Opener, spec emit.Spec) emit.Outlet {
	t.Helper()
	o, err := opener.Open(t.Context(), spec)
	must(t, err)
	t.Cleanup(o.Close)
	return o
}

func send(t *testing.T, o emit.Outlet, cursor string, rows ...rows.Row) error {
	if err := o.Write(t.Context(), rows); err != nil {
		return err
	}
	return o.Commit(t.Context(), cursor)
}

func wantCursor(t *testing.T, o emit.Outlet, cursor string) {
	t.Helper()
	if found, err := o.Cursors(t.Context()); err != nil || len(found) != 1 || found[0] != cursor {
		t.Errorf("the cursors are %q (%v), want %q", found, err, cursor)
	}
}

func wantError(t *testing.T, err error, words string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), words) || strings.Contains(err.Error(), "hush") {
		t.Errorf("the error is %v, want one with %q and no password", err, words)
	}
}

func await(t *testing.T, what string, try func() error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for err := try(); err != nil; err = try() {
		if !clock.Sleep(ctx, 10*time.Millisecond) {
			t.Fatalf("waited too long for %s: %v", what, err)
		}
	}
}

func TestAFullServerTakesNothingAndSaysWhy(t *testing.T) {
	s := valkey.Serve(t)
	opener, spec := openerOf(t, s.URL()), specOf(t, minutes, "")
	o := open(t, opener, spec)
	must(t, send(t, o, "1", row(0, "x", 1)))
	s.Do(t, "CONFIG", "SET", "maxmemory", "1")
	wantError(t, send(t, o, "2", retraction(0, "x", 2), row(0, "y", 1)), "raise maxmemory")
	want(t, s, "p:x=1")
	s.Do(t, "CONFIG", "SET", "maxmemory", "0")
	wantCursor(t, open(t, opener, spec), "1")
}

func TestAServerThatEvictsIsRefusedAndLosesItsCursor(t *testing.T) {
	s := valkey.Serve(t)
	opener, spec := openerOf(t, s.URL()), specOf(t, minutes, "")
	other := spec
	other.Shard++
	o, unaware := open(t, opener, spec), open(t, opener, other)
	must(t, send(t, o, "1", row(0, "x", 1)))
	s.Do(t, "EXPIRE", "p:x", "100000") // so that the row is evicted, and the heads are not
	s.Do(t, "CONFIG", "SET", "maxmemory", "1", "maxmemory-policy", "volatile-lru")
	want(t, s, "")
	s.Do(t, "CONFIG", "SET", "maxmemory", "1gb")
	if err := send(t, o, "2"); !errors.Is(err, emit.ErrShape) || !strings.Contains(err.Error(), "set it to noeviction") {
		t.Errorf("a commit returns %v, want ErrShape", err)
	}
	s.Do(t, "CONFIG", "SET", "maxmemory-policy", "noeviction")
	if err := send(t, unaware, "1"); !errors.Is(err, errLost) {
		t.Errorf("the commit of an outlet that has not seen the policy returns %v", err)
	}
	o = open(t, opener, spec)
	wantCursor(t, o, "")
	must(t, send(t, o, "3"))
	wantCursor(t, open(t, opener, spec), "3")
}

// The outlet's token survives in a snapshot, and the library connects again by itself.
func TestNoCursorIsWrittenOverLostRows(t *testing.T) {
	s := valkey.Serve(t)
	opener, spec := openerOf(t, s.URL()), specOf(t, minutes, "")
	for _, cursor := range []string{"1", ""} {
		o := open(t, opener, spec)
		must(t, send(t, o, "1", row(0, "x", 1)))
		s.Do(t, "SAVE")
		must(t, send(t, o, "2", row(0, "y", 1)))
		if s.Kill(); cursor == "" {
			s.Forget()
		}
		must(t, s.Run(t.Context()))
		await(t, "the connection", func() error {
			_, err := o.(*outlet).conn.inspect(t.Context())
			return err
		})
		if err := send(t, o, "3", row(0, "z", 1)); !errors.Is(err, errLost) {
			t.Errorf("the commit returns %v", err)
		}
		wantCursor(t, open(t, opener, spec), cursor)
	}
}

// moving forwards new connections to the server that it points to, as a name does that moves in a failover.
func moving(t *testing.T, to *atomic.Pointer[valkey.Server]) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	t.Cleanup(func() { l.Close() })
	pass := func(a, b net.Conn) {
		_, _ = io.Copy(a, b)
		a.Close()
	}
	go func() {
		for in, err := l.Accept(); err == nil; in, err = l.Accept() {
			if out, err := net.Dial("tcp", to.Load().Addr()); err == nil {
				go pass(in, out)
				go pass(out, in)
			}
		}
	}()
	return l.Addr().String()
}

// The old primary lives on as a replica, and an idle outlet keeps the connection to it.
func TestOutletsFollowANameToTheNewPrimary(t *testing.T) {
	old, next := valkey.Serve(t), valkey.Serve(t)
	var primary atomic.Pointer[valkey.Server]
	primary.Store(old)
	opener, spec := openerOf(t, strings.Replace(old.URL(), old.Addr(), moving(t, &primary), 1)), specOf(t, minutes, "")
	o := open(t, opener, spec)
	host, number := next.HostAndPort()
	old.Do(t, "REPLICAOF", host, number)
	primary.Store(next)
	await(t, "the replica to refuse", func() error {
		if err := send(t, o, "1"); err != nil {
			return nil
		}
		return errors.New("it takes writes")
	})
	must(t, emittest.Send(t, opener, spec, "1", row(0, "x", 1)))
	want(t, next, "p:x=1")
	await(t, "the advice", func() error {
		if _, err := openerOf(t, old.URL()).Open(t.Context(), spec); !strings.Contains(fmt.Sprint(err), "name the primary") {
			return fmt.Errorf("opening the replica returns %v", err)
		}
		return nil
	})
}

func TestAKeyOfAnotherTypeIsNamedAndLeftAlone(t *testing.T) {
	s := valkey.Serve(t)
	opener, spec := openerOf(t, s.URL()), specOf(t, minutes, "")
	s.Do(t, "SET", "p:x", "mine")
	err := emittest.Send(t, opener, spec, "1", row(0, "x", 1))
	wantError(t, err, "(key p:x)")
	wantError(t, err, "another prefix")
	wantCursor(t, open(t, opener, spec), "")
	if got := s.Do(t, "GET", "p:x"); got != "mine" {
		t.Errorf("the key holds %q", got)
	}
}

func TestAClusterIsRefused(t *testing.T) {
	s := valkey.Serve(t, "cluster-enabled yes", fmt.Sprint("cluster-port ", port.For(t)))
	_, err := openerOf(t, s.URL()).Open(t.Context(), specOf(t, minutes, ""))
	wantError(t, err, "without cluster mode")
}

func TestOpeningEndsWithItsContextAtAServerThatHangs(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer l.Close()
	ctx, cancel := context.WithCancel(t.Context())
	go func() {
		if conn, err := l.Accept(); err == nil {
			cancel()
			<-t.Context().Done()
			conn.Close()
		}
	}()
	if _, err := openerOf(t, "redis://"+l.Addr().String()).Open(ctx, specOf(t, minutes, "")); !errors.Is(err, context.Canceled) {
		t.Errorf("Open returns %v", err)
	}
}
