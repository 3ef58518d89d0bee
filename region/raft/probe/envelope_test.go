package probe

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"time"
)

func TestOnlySignedDatagramsCount(t *testing.T) {
	var key atomic.Pointer[[]byte]
	var asked atomic.Int64
	p, err := Open(Options{
		Deployment: "d", Region: "r", Node: "a", Listen: "127.0.0.1:0", Peers: func() map[string]string { return map[string]string{"b": "b:1"} },
		KeyOf: func(context.Context, string) ([]byte, error) {
			asked.Add(1)
			return *key.Load(), nil
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close()
	take := func(raw []byte) error {
		defer p.keys.running.Wait()
		return p.take(t.Context(), raw)
	}
	packet := (&Packet{Identity: p.identity, Node: "b", Sequence: 1}).Append(nil)
	room := (&DiskReport{Identity: p.identity, Node: "b", Short: true}).Append(nil)
	first, second := newKey(), newKey()
	key.Store(&first)
	began := time.Now()
	for range 50 {
		for _, raw := range [][]byte{packet, room, sign(second, packet), sign(second, room), append(sign(first, packet)[:envelopeHeader], room...)} {
			if err := take(raw); !errors.Is(err, errUnsigned) {
				t.Fatalf("%q: %v", raw, err)
			}
		}
	}
	if most := 1 + int64(time.Since(began)/askEach); asked.Load() > most || p.mu.detector.Known("b") || p.LowOnDisk() != nil {
		t.Fatalf("asked %d times; short: %v", asked.Load(), p.LowOnDisk())
	}
	if err := errors.Join(take(sign(first, packet)), take(sign(first, room))); err != nil || !p.mu.detector.Known("b") || len(p.LowOnDisk()) != 1 {
		t.Fatalf("signed ones: %v", err)
	}

	key.Store(&second) // b has started again
	p.keys.of["b"].asked = time.Time{}
	_ = take(sign(second, packet)) // has b asked
	if now, old := take(sign(second, packet)), take(sign(first, packet)); now != nil || !errors.Is(old, errUnsigned) {
		t.Errorf("with the new key: %v; with the old one: %v", now, old)
	}
	newer := sign(second, packet)
	newer[len(envelopeMagic)]++
	if err := take(newer); !errors.Is(err, ErrVersion) {
		t.Errorf("a newer envelope: %v", err)
	}
}

func TestANodeWhoseNewKeyIsAwaitedIsNotReportedAsDead(t *testing.T) {
	p, err := Open(Options{
		Deployment: "d", Region: "r", Node: "a", Listen: "127.0.0.1:0", Peers: func() map[string]string { return map[string]string{"b": "b:1"} },
		KeyOf: func(context.Context, string) ([]byte, error) { return nil, errors.New("not connected yet") },
	})
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close()
	packet := Packet{Identity: p.identity, Node: "b", Sequence: 1}
	now := time.Now()
	p.mu.detector.Heard(now.Add(-time.Minute), packet)
	if views := p.views(now, []string{"b"}); !slices.Contains(views, View{Node: "b", Dead: true}) {
		t.Fatalf("while b is silent: %v", views)
	}
	_ = p.take(t.Context(), sign(newKey(), packet.Append(nil)))
	p.keys.running.Wait()
	if views := p.views(now, []string{"b"}); !slices.Equal(views, []View{{Node: "a"}}) {
		t.Errorf("after b has started again: %v", views)
	}
}

// On the way to TLS, nodes that sign and nodes that don't hear each other.
func TestNodesThatSignAndNodesThatDoNotHearEachOther(t *testing.T) {
	f := newFleetWith(t, func(o *Options) { o.Sign = o.Node == "a" }, "a", "b")
	f.knows("a", "b")
	f.knows("b", "a")
}

func FuzzUnseal(f *testing.F) {
	f.Add(sign(newKey(), []byte(magic)))
	f.Fuzz(func(t *testing.T, raw []byte) {
		if datagram, mac, err := parseSigned(raw); err == nil && (!bytes.HasSuffix(raw, datagram) || mac != nil && len(mac) != macSize) {
			t.Errorf("%q holds %q with %q", raw, datagram, mac)
		}
	})
}
