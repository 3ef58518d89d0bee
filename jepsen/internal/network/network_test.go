package network

import (
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/watershed-db/watershed/jepsen/port"
)

func TestProxies(t *testing.T) { testMode(t, Proxies) }

// testMode holds a mode to what both promise. A test shows that a line is held back by the later line that overtakes it.
func testMode(t *testing.T, mode Mode) {
	for _, c := range []struct {
		name string
		test func(*bench)
	}{
		{"a sound link carries much data and a half-close", soundLink},
		{"a port without a listener refuses until one starts", refusal},
		{"Drop holds a stream back between two of three hosts", dropStream},
		{"Drop holds a new connection whichever end dials", dropHandshake},
		{"Drop loses datagrams in one direction only", dropDatagrams},
		{"Drop covers the children of a process", dropChild},
		{"Reset breaks old and new connections", reset},
		{"Hang outlasts Mend and spares new connections", hang},
		{"LeadsTo redirects datagrams and new connections, also to their sender", leadsTo},
		{"delays add up", delay},
		{"a stream survives jitter, loss and duplicates", noise},
		{"datagrams are lost, duplicated and reordered", noisyDatagrams},
		{"bandwidth is limited", bandwidth},
		{"a link is sound when its last impairment is mended", overlap},
		{"a server is cut off from one host", server},
		{"a name is taken once", name},
		{"Close frees the addresses while traffic is held", closing},
	} {
		t.Run(c.name, func(t *testing.T) { c.test(newBench(t, mode)) })
	}
}

// numbered returns count different lines of at least size bytes.
func numbered(count, size int) (lines []string) {
	for i := range count {
		lines = append(lines, strconv.Itoa(i)+strings.Repeat(".", size))
	}
	return lines
}

func soundLink(b *bench) {
	for _, host := range []string{"a", "b", Clients} {
		b.udp(host).echo(strings.Repeat("x", 9100))
		conn := b.tcp(host).echo(numbered(100, 20_000)...).send("last")
		conn.in.Close()
		conn.expect("last", "closed")
	}
}

func refusal(b *bench) {
	public, private, err := b.hosts["c"].Port()
	check(b.t, err)
	for range 2 {
		b.dial("a", "tcp", public).expect("broken")
		listener, process := b.run("c", os.Args[0], "agent", "listen", private)
		listener.expect("listening")
		b.dial("a", "tcp", public).echo("hello")
		process.Kill()
	}
}

// holds checks that i keeps a line of conn from listener, but not a line that another host sends, and delivers it after Mend.
func (b *bench) holds(i *Impairment, conn, other, listener *agent) {
	b.t.Helper()
	conn.send("held")
	b.awaitHit(i)
	other.echo("passes")
	listener.expect("passes")
	i.Mend()
	listener.expect("held")
	conn.expect("held")
}

func dropStream(b *bench) {
	for _, host := range []string{"a", Clients} {
		conn := b.tcp(host).echo("before")
		b.b.expect("before")
		b.holds(b.impair(host, "b", Link{Drop: true}), conn, b.tcp("c"), b.b)
	}
}

func dropHandshake(b *bench) {
	i := b.impair("b", "a", Link{Drop: true})
	b.holds(i, b.tcp("a"), b.tcp(Clients), b.b)
}

func dropChild(b *bench) {
	i := b.impair("a", "b", Link{Drop: true})
	conn, _ := b.run("a", "sh", "-c", `"$0" agent tcp "$1"; true`, os.Args[0], b.address)
	b.holds(i, conn, b.tcp("c"), b.b)
	conn.in.Close() // killing the shell would not end its child
	conn.expect("closed")
}

func dropDatagrams(b *bench) {
	conn := b.udp("a")
	i := b.impair("a", "b", Link{Drop: true})
	conn.send("lost")
	b.awaitHit(i)
	i.Mend()
	i = b.impair("b", "a", Link{Drop: true})
	conn.send("unanswered")
	b.b.expect("unanswered")
	b.awaitHit(i)
	i.Mend()
	conn.echo("after")
}

func reset(b *bench) {
	for _, d := range []direction{{"a", "b"}, {"b", "a"}} {
		old := b.tcp("a").echo("before")
		i := b.impair(d.from, d.to, Link{Reset: true})
		old.send("during").expect("broken")
		b.tcp("a").expect("broken")
		b.tcp("c").echo("passes")
		b.awaitHit(i)
		i.Mend()
	}
}

func hang(b *bench) {
	old, other := b.tcp("a").echo("before"), b.tcp("c").echo("before")
	i := b.impair("a", "b", Link{Hang: true})
	b.tcp("a").echo("new")
	i.Mend()
	old.send("lost")
	b.awaitHit(i)
	other.echo("passes")
	b.b.expect("before", "before", "new", "passes")
	if len(old.lines) > 0 {
		b.t.Errorf("the hung connection says %q", old.next())
	}
}

func leadsTo(b *bench) {
	for _, host := range []string{"c", "a"} {
		_, private, err := b.hosts[host].Port()
		check(b.t, err)
		other, _ := b.run(host, os.Args[0], "agent", "listen", private)
		other.expect("listening")
		old, datagrams, large := b.tcp("a").echo("before"), b.udp("a").echo("before"), strings.Repeat("x", 9100)
		i := b.impair("a", "b", Link{LeadsTo: host})
		wrong := b.tcp("a").echo("wrong")
		datagrams.echo(large)
		old.echo("stays")
		b.tcp(Clients).echo("spared")
		b.awaitHit(i)
		i.Mend()
		wrong.echo("still wrong")
		b.tcp("a").echo("right")
		datagrams.echo("right")
		other.expect("wrong", large, "still wrong")
		b.b.expect("before", "before", "stays", "spared", "right", "right")
	}
}

// takes checks that an echo takes at least so long. A busy machine can only make it longer.
func (b *bench) takes(least time.Duration, conn *agent, lines ...string) {
	b.t.Helper()
	began := time.Now()
	conn.echo(lines...)
	if took := time.Since(began); took < least {
		b.t.Errorf("an echo took %v, want at least %v", took, least)
	}
}

func delay(b *bench) {
	tcp, udp := b.tcp("a").echo("before"), b.udp("a").echo("before")
	both := []string{"a", "b"}
	b.Impair(both, both, Link{Delay: 20 * time.Millisecond})
	b.impair("a", "b", Link{Delay: 30 * time.Millisecond})
	b.takes(70*time.Millisecond, tcp, numbered(20, 1000)...)
	b.takes(70*time.Millisecond, udp, numbered(20, 0)...)
}

func noise(b *bench) {
	conn := b.tcp("a").echo("before")
	i := b.impair("a", "b", Link{Jitter: time.Millisecond, Loss: 0.05, Duplicate: 0.2})
	conn.echo(numbered(100, 5000)...)
	i.Mend()
	i = b.impair("a", "b", Link{Loss: 1})
	conn.send("lost at first")
	b.awaitHit(i)
	i.Mend()
	conn.expect("lost at first")
}

func noisyDatagrams(b *bench) {
	conn := b.udp("a")
	i := b.impair("a", "b", Link{Loss: 1})
	conn.send("lost")
	b.awaitHit(i)
	i.Mend()
	i = b.impair("a", "b", Link{Duplicate: 1})
	conn.send("twice").expect("twice", "twice")
	i.Mend()
	b.impair("a", "b", Link{Jitter: 100 * time.Millisecond})
	sent := numbered(50, 0)
	conn.send(sent...)
	var got []string
	for range sent {
		got = append(got, conn.next())
	}
	if slices.Equal(got, sent) || !slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(sent))) {
		b.t.Errorf("got %v, want each line once in another order", got)
	}
}

func bandwidth(b *bench) {
	conn := b.tcp("a").echo("before")
	b.impair("a", "b", Link{BytesPerSecond: 1_000_000})
	b.takes(200*time.Millisecond, conn, numbered(20, 10_000)...)
}

func overlap(b *bench) {
	first, second := b.impair("a", "b", Link{Drop: true}), b.Impair([]string{"a", "later"}, []string{"b"}, Link{Drop: true})
	first.Mend()
	first.Mend()
	var err error
	b.hosts["later"], err = b.AddHost("later")
	check(b.t, err)
	b.tcp("a")
	b.awaitHit(second)
	b.holds(second, b.tcp("later"), b.tcp("c"), b.b)
	if first.Hits() != 0 {
		b.t.Errorf("a mended impairment has %d hits", first.Hits())
	}
}

func server(b *bench) {
	target := port.Address(port.For(b.t))
	public, err := b.AddServer("server", target)
	check(b.t, err)
	b.dial("a", "tcp", public).expect("broken")
	listener := newAgent(b.t, func(in, out *os.File) { go listen(target, in, out) }).expect("listening")
	for _, host := range []string{"a", Clients} {
		conn := b.dial(host, "tcp", public).echo("before")
		listener.expect("before")
		b.holds(b.impair(host, "server", Link{Drop: true}), conn, b.dial("c", "tcp", public), listener)
	}
}

func name(b *bench) {
	for _, name := range []string{"a", Clients} {
		if _, err := b.AddHost(name); err == nil {
			b.t.Errorf("%q is added again", name)
		}
	}
}

// closing relies on Close to wait for every goroutine and file, also those of held and delayed traffic.
func closing(b *bench) {
	tcp, udp := b.tcp("a").echo("before"), b.udp("c").echo("before")
	cut, slow := b.impair("a", "b", Link{Drop: true}), b.impair("c", "b", Link{Delay: time.Hour})
	tcp.send("held")
	udp.send("delayed")
	b.awaitHit(cut)
	b.awaitHit(slow)
	b.Close()
	if conn, err := net.Dial("tcp", b.address); err == nil {
		conn.Close()
		b.t.Error("a public address answers after Close")
	}
}
