package network

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/watershed-db/watershed/jepsen/child"
)

// patience bounds every wait. Only a test that fails takes that long.
const patience = 30 * time.Second

// TestMain turns the test binary into an agent: `agent listen ADDRESS` or `agent PROTOCOL ADDRESS`.
func TestMain(m *testing.M) {
	switch {
	case len(os.Args) != 4 || os.Args[1] != "agent":
		os.Exit(m.Run())
	case os.Args[2] == "listen":
		listen(os.Args[3], os.Stdin, os.Stdout)
	default:
		dial(os.Args[2], os.Args[3], os.Stdin, os.Stdout)
	}
}

// listen prints and echoes each line that arrives by TCP or UDP, until in ends.
func listen(address string, in io.Reader, out io.Writer) {
	l, err := net.Listen("tcp", address)
	if err != nil {
		panic(err)
	}
	defer l.Close()
	u, err := net.ListenPacket("udp", address)
	if err != nil {
		panic(err)
	}
	defer u.Close()
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			go func() {
				defer conn.Close()
				for s := bufio.NewScanner(conn); s.Scan(); {
					fmt.Fprintln(io.MultiWriter(out, conn), s.Text())
				}
			}()
		}
	}()
	go func() {
		buf := make([]byte, maxDatagram)
		for n, from, err := u.ReadFrom(buf); err == nil; n, from, err = u.ReadFrom(buf) {
			_, _ = out.Write(buf[:n])
			_, _ = u.WriteTo(buf[:n], from)
		}
	}()
	fmt.Fprintln(out, "listening")
	_, _ = io.Copy(io.Discard, in)
}

// dial sends each line of in, prints the answers, and then prints how the connection has ended. The end of in half-closes it.
func dial(protocol, address string, in io.Reader, out io.Writer) {
	conn, err := net.Dial(protocol, address)
	if err != nil {
		fmt.Fprintln(out, "broken")
		return
	}
	defer conn.Close()
	var (
		writing sync.Mutex
		failed  bool // the kernel reports a reset once, to a read or to a write
	)
	go func() {
		for s := bufio.NewScanner(in); s.Scan(); {
			writing.Lock()
			_, err := fmt.Fprintln(conn, s.Text())
			failed = failed || err != nil
			writing.Unlock()
		}
		if tcp, ok := conn.(*net.TCPConn); ok {
			_ = tcp.CloseWrite()
		}
		_ = conn.SetReadDeadline(time.Now().Add(patience)) // the network may be gone, and with it every answer
	}()
	_, err = io.Copy(out, conn)
	writing.Lock()
	defer writing.Unlock()
	if err != nil || failed {
		fmt.Fprintln(out, "broken")
		return
	}
	fmt.Fprintln(out, "closed")
}

// An agent is the test's end of a running listen or dial.
type agent struct {
	t     *testing.T
	in    *os.File
	lines chan string
}

// newAgent calls start with the agent's ends of two pipes.
func newAgent(t *testing.T, start func(in, out *os.File)) *agent {
	in, send := pipe(t)
	receive, out := pipe(t)
	a := &agent{t: t, in: send, lines: make(chan string, 1000)}
	go func() {
		for s := bufio.NewScanner(receive); s.Scan(); {
			a.lines <- s.Text()
		}
	}()
	start(in, out)
	return a
}

func pipe(t *testing.T) (r, w *os.File) {
	r, w, err := os.Pipe()
	check(t, err)
	t.Cleanup(func() {
		w.Close()
		r.Close()
	})
	return r, w
}

func (a *agent) send(lines ...string) *agent {
	a.t.Helper()
	_, err := fmt.Fprintln(a.in, strings.Join(lines, "\n"))
	check(a.t, err)
	return a
}

func (a *agent) next() string {
	a.t.Helper()
	select {
	case line := <-a.lines:
		return line
	case <-time.After(patience):
		a.t.Fatal("no line has arrived")
		return ""
	}
}

func (a *agent) expect(lines ...string) *agent {
	a.t.Helper()
	for _, want := range lines {
		if got := a.next(); got != want {
			a.t.Fatalf("got %.40q, want %.40q", got, want)
		}
	}
	return a
}

func (a *agent) echo(lines ...string) *agent {
	a.t.Helper()
	return a.send(lines...).expect(lines...)
}

// A bench is a network of the hosts a, b and c, of which b listens.
type bench struct {
	*Network
	t       *testing.T
	hosts   map[string]*Host
	address string // of b
	b       *agent
}

func newBench(t *testing.T, mode Mode) *bench {
	n, err := New(mode, 1)
	check(t, err)
	t.Cleanup(n.Close)
	b := &bench{Network: n, t: t, hosts: map[string]*Host{}}
	for _, name := range []string{"a", "b", "c"} {
		b.hosts[name], err = n.AddHost(name)
		check(t, err)
	}
	public, private, err := b.hosts["b"].Port()
	check(t, err)
	b.address = public
	b.b, _ = b.run("b", os.Args[0], "agent", "listen", private)
	b.b.expect("listening")
	return b
}

func (b *bench) run(host, program string, args ...string) (a *agent, p *child.Process) {
	a = newAgent(b.t, func(in, out *os.File) {
		cmd := exec.Command(program, args...)
		cmd.Stdin, cmd.Stdout, cmd.Stderr = in, out, out
		var err error
		p, err = b.hosts[host].Start(cmd)
		check(b.t, err)
		b.t.Cleanup(p.Kill)
	})
	return a, p
}

func (b *bench) dial(host, protocol, address string) *agent {
	if host == Clients {
		return newAgent(b.t, func(in, out *os.File) { go dial(protocol, address, in, out) })
	}
	a, _ := b.run(host, os.Args[0], "agent", protocol, address)
	return a
}

func (b *bench) tcp(host string) *agent { return b.dial(host, "tcp", b.address) }
func (b *bench) udp(host string) *agent { return b.dial(host, "udp", b.address) }

func (b *bench) impair(from, to string, l Link) *Impairment {
	return b.Impair([]string{from}, []string{to}, l)
}

func (b *bench) awaitHit(i *Impairment) {
	b.t.Helper()
	await(b.t, "a hit", func() bool { return i.Hits() > 0 })
}

func await(t *testing.T, what string, done func() bool) {
	t.Helper()
	for deadline := time.Now().Add(patience); !done(); <-time.After(time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("waited in vain for %s", what)
		}
	}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
