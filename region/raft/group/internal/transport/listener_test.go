package transport

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"go.uber.org/goleak"

	"github.com/watershed-db/watershed/region/base/watchdog/watchdogtest"
)

func FuzzPreface(f *testing.F) {
	good := preface{Deployment: "d", Region: "eu", Node: "n1", Shard: 3}.appendTo(nil)
	f.Add(good)
	f.Add(preface{Deployment: "d", Region: "eu", Node: "n1", Wanted: "n2"}.appendTo(nil))
	f.Add(preface{Deployment: strings.Repeat("x", MaxName)}.appendTo(nil))
	f.Add(good[:len(good)-1])
	f.Add([]byte("GET / HTTP/1.1\r\n\r\n"))
	f.Add([]byte(prefaceMagics[prefaceRaft] + "\x03\xff\xff"))
	f.Fuzz(func(t *testing.T, frame []byte) {
		r := bytes.NewReader(frame)
		p, err := readPreface(r)
		if err != nil {
			return
		}
		if read := frame[:len(frame)-r.Len()]; !bytes.Equal(p.appendTo(nil), read) {
			t.Fatalf("%x was read as %+v", read, p)
		}
	})
}

func named(node string) preface { return preface{Deployment: "d", Region: "eu", Node: node} }

// testListener is a node's listener on loopback.
func testListener(t *testing.T, self preface) *Listener {
	t.Helper()
	l := watchdogtest.Listen(t)
	m := NewListener(l, ListenerConfig{
		Deployment: self.Deployment, Region: self.Region, Node: self.Node, Address: l.Addr().String(), Addresses: NewAddressBook(), Logger: hclog.NewNullLogger(),
	})
	t.Cleanup(func() { m.Close() })
	return m
}

func testStream(t *testing.T, m *Listener, shard uint32) *stream {
	t.Helper()
	s, err := newStream(m, shard, nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	return s
}

func TestWrongConnectionsAreRefused(t *testing.T) {
	defer goleak.VerifyNone(t, goleak.IgnoreCurrent())
	right := preface{Deployment: "d", Region: "eu", Node: "a"}
	server := testListener(t, right)
	defer server.Close()
	accepting := testStream(t, server, 1)
	for _, test := range []struct {
		name  string
		self  preface
		shard uint32
		want  prefaceReply
	}{
		{"right", right, 1, accepted},
		{"deployment", preface{Deployment: "other", Region: "eu", Node: "b"}, 1, refusedDeployment},
		{"region", preface{Deployment: "d", Region: "us", Node: "b"}, 1, refusedRegion},
		{"shard", right, 2, refusedShard},
	} {
		t.Run(test.name, func(t *testing.T) {
			client := testListener(t, test.self)
			defer client.Close()
			s := testStream(t, client, test.shard)
			defer s.Close()
			conn, err := s.connect(endpoint{"a", accepting.Addr().String()}, time.Second)
			if test.want == accepted {
				if err != nil {
					t.Fatal(err)
				}
				checkConnected(t, conn, accepting)
				return
			}
			var unreachable *dialError
			if !errors.As(err, &unreachable) || !strings.Contains(err.Error(), test.want.String()) {
				t.Fatalf("got %v", err)
			}
			if n := server.refused[test.want].Load(); n != 1 {
				t.Fatalf("counted %d", n)
			}
		})
	}
	accepting.Close()
}

func checkConnected(t *testing.T, client net.Conn, s *stream) {
	t.Helper()
	server, err := s.Accept()
	if err != nil {
		t.Fatal(err)
	}
	if _, err := client.Write([]byte("x")); err != nil {
		t.Fatal(err)
	}
	var got [1]byte
	if _, err := io.ReadFull(server, got[:]); err != nil || got[0] != 'x' {
		t.Fatalf("read %q, %v", got, err)
	}
}

func TestGarbageIsRefused(t *testing.T) {
	server := testListener(t, preface{Deployment: "d"})
	for _, test := range []struct {
		garbage string
		want    prefaceReply
	}{
		{"GET / HTTP/1.1\r\n\r\n", refusedFrame},
		{prefaceMagics[prefaceRaft] + "\x09\x00\x00", refusedVersion},
		{prefaceMagics[prefaceRaft] + "\x02\x00\x00", refusedVersion},
		{prefaceMagics[prefaceRaft] + "\x03\xff\xff", refusedFrame},
	} {
		conn, err := net.Dial("tcp", server.net.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		if _, err := io.WriteString(conn, test.garbage); err != nil {
			t.Fatal(err)
		}
		var answer [1]byte
		if _, err := io.ReadFull(conn, answer[:]); err != nil || prefaceReply(answer[0]) != test.want {
			t.Fatalf("%q: answer %v, %v", test.garbage, prefaceReply(answer[0]), err)
		}
	}
}

// A node of a later version is refused, and the message says both versions.
func TestNewerConnectionsAreRefused(t *testing.T) {
	version := Formats()["raft connection"]
	for i, err := range newerConnection(t) {
		if err == nil || !strings.HasSuffix(err.Error(), fmt.Sprintf("the other node uses Raft transport version %d, and this node uses version %d", version+1, version)) {
			t.Errorf("side %d: %v", i, err)
		}
	}
}

// newerConnection returns what the older side of a connection says, as the one that is dialled and as the one that dials.
func newerConnection(t *testing.T) []error {
	self := preface{Deployment: "d", Region: "r", Node: "n", Wanted: "n", Shard: 1}
	frame := self.appendTo(nil)
	frame[len(prefaceMagics[prefaceRaft])] = prefaceVersion + 1
	_, dialled := readPreface(bytes.NewReader(frame))
	if dialled == nil || !errors.Is(dialled, errPrefaceVersion) {
		t.Errorf("a newer first frame: %v", dialled)
	}

	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	go func() {
		conn, err := l.Accept()
		if err != nil {
			return
		}
		defer conn.Close()
		conn.SetDeadline(time.Now().Add(patience))
		if _, err := io.ReadFull(conn, make([]byte, len(frame))); err == nil {
			conn.Write([]byte{byte(refusedVersion), prefaceVersion + 1})
		}
	}()
	listener := testListener(t, self)
	defer listener.Close()
	s := testStream(t, listener, 1)
	defer s.Close()
	_, dials := s.connect(endpoint{"n", l.Addr().String()}, patience)
	return []error{dialled, dials}
}

// hang makes the connections hang that a test's listener has accepted so far.
func hang(m *Listener) { m.net.(*watchdogtest.Listener).Hang() }
