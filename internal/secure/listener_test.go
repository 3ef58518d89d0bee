package secure

import (
	"bytes"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
	"unicode"
)

func newIdentity(t *testing.T) *Identity {
	a, err := NewAuthority("t", ValidFor(time.Hour))
	if err != nil {
		t.Fatal(err)
	}
	dir, self := filepath.Join(t.TempDir(), "tls"), Name{Deployment: "d", Region: "r", Role: Node}
	if _, err := a.Issue(dir, self, nil, ValidFor(time.Hour)); err != nil {
		t.Fatal(err)
	}
	for _, path := range []string{dir, dir + "/" + KeyFile} {
		if info, err := os.Stat(path); err != nil || info.Mode().Perm()&0o077 != 0 {
			t.Errorf("%s: %v, %v", path, info.Mode(), err)
		}
	}
	id, err := Load(Options{Mode: Require, CA: dir + "/" + CAFile, Cert: dir + "/" + CertFile, Key: dir + "/" + KeyFile, Self: self})
	if err != nil {
		t.Fatal(err)
	}
	return id
}

// pipes is a listener of connections in memory.
type pipes struct {
	net.Listener
	conns chan net.Conn
}

func (p pipes) Accept() (net.Conn, error) {
	if c, ok := <-p.conns; ok {
		return c, nil
	}
	return nil, net.ErrClosed
}

func (p pipes) Close() error {
	close(p.conns)
	return nil
}

func TestSilentConnectionsAreBounded(t *testing.T) {
	raw := pipes{conns: make(chan net.Conn)}
	l := newIdentity(t).Listen(raw, Port{})
	defer l.Close()
	var near []net.Conn
	for range maxHandshakes + 2 {
		here, there := net.Pipe()
		near = append(near, here)
		raw.conns <- there
	}
	if _, err := near[0].Write([]byte("W")); err != io.ErrClosedPipe {
		t.Errorf("the oldest: %v", err)
	}
	if _, err := near[len(near)-1].Write([]byte("W")); err != nil {
		t.Fatalf("the newest: %v", err)
	}
	c, err := l.Accept()
	if err != nil || !c.(Conn).Peer().Plain {
		t.Fatal(c, err)
	}
	c.Close()
}

// What a file holds for a moment while it is written never comes into force, even if it is valid.
func TestAFileCountsWhenItIsSteady(t *testing.T) {
	file := filepath.Join(t.TempDir(), "f")
	write := func(text string) {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("old")
	w, err := Watch(func(contents [][]byte) (*string, error) { return new(string(contents[0])), nil }, file)
	if err != nil {
		t.Fatal(err)
	}
	for _, step := range [][2]string{{"ne", "old"}, {"new", "old"}, {"new", "new"}} {
		write(step[0])
		if _, err := w.Look(); err != nil || *w.Get() != step[1] {
			t.Errorf("after %q: %q, %v", step[0], *w.Get(), err)
		}
	}
}

func FuzzReadAnswer(f *testing.F) {
	f.Add([]byte("\x00\x04a\n\x1bb"))
	f.Fuzz(func(t *testing.T, raw []byte) {
		if text, _ := readAnswer(bytes.NewReader(raw)); strings.ContainsFunc(text, unicode.IsControl) {
			t.Errorf("%q", text)
		}
	})
}
