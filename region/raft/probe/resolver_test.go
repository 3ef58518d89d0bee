package probe

import (
	"context"
	"errors"
	"net/netip"
	"sync/atomic"
	"testing"
	"time"
)

// A name server that falls silent keeps no probe waiting, and the last address stays good.
func TestASilentNameServerDelaysNoProbeAndTheLastAddressStays(t *testing.T) {
	var asked atomic.Int32
	first := netip.MustParseAddrPort("192.0.2.1:7000")
	n := resolver{peers: map[string]*address{}, resolve: func(ctx context.Context, name string) (netip.AddrPort, error) {
		if asked.Add(1) == 1 && name == "one:7000" {
			return first, nil
		}
		<-ctx.Done()
		return netip.AddrPort{}, ctx.Err()
	}}
	ctx, cancel := context.WithCancel(t.Context())
	now := time.Now()
	if at := n.of(ctx, now, "a", "one:7000"); at.IsValid() {
		t.Errorf("%v before anybody has said so", at)
	}
	n.running.Wait()
	if at := n.of(ctx, now, "a", "one:7000"); at != first || asked.Load() != 1 {
		t.Errorf("%v after %d questions", at, asked.Load())
	}
	for _, name := range []string{"one:7000", "another:7000"} {
		for range 3 {
			if at := n.of(ctx, now.Add(2*resolveEach), "a", name); at != first {
				t.Errorf("%v while the name server is silent", at)
			}
		}
	}
	if at := n.of(ctx, now, "b", "192.0.2.2:7000"); at != netip.MustParseAddrPort("192.0.2.2:7000") {
		t.Errorf("a plain address is %v", at)
	}
	cancel()
	n.running.Wait()
	if asked.Load() != 2 {
		t.Errorf("%d questions, want one at a time", asked.Load())
	}
	n.forget(func(string) bool { return false })
	if len(n.peers) > 0 {
		t.Error("a node that left is kept")
	}
}

// A node whose names are not answered any more goes on probing.
func TestProbesDoNotWaitForNames(t *testing.T) {
	var silent atomic.Bool
	waits := make(chan struct{}, 64)
	f := newFleetWith(t, func(o *Options) {
		if o.Node != "a" {
			return
		}
		addresses := o.Peers()
		names := map[string]string{"b": "b.example:1", "c": "c.example:1"}
		o.Peers = func() map[string]string {
			if silent.Load() { // a new name is to be resolved at once
				return map[string]string{"b": "b.example:2", "c": "c.example:2"}
			}
			return names
		}
		o.Resolve = func(ctx context.Context, name string) (netip.AddrPort, error) {
			if silent.Load() {
				waits <- struct{}{}
				<-ctx.Done()
				return netip.AddrPort{}, errors.New("no answer")
			}
			return netip.ParseAddrPort(addresses[name[:1]])
		}
	}, "a", "b", "c")
	f.knows("b", "a")
	silent.Store(true)
	<-waits
	sent := f.probers["a"].counts.sent.Load()
	deadline := time.After(4 * time.Second) // a question may take longer
	for f.probers["a"].counts.sent.Load() < sent+10 {
		select {
		case <-deadline:
			t.Fatal("the probes wait for the name server")
		case <-time.After(time.Millisecond):
		}
	}
}

func TestADoubtedNameIsResolvedSooner(t *testing.T) {
	now := time.Now()
	a := address{resolved: now}
	if a.due(now.Add(2 * resolveDoubted)) {
		t.Error("a name that works is resolved early")
	}
	a.doubted = true
	if a.due(now) || !a.due(now.Add(2*resolveDoubted)) {
		t.Error("a doubted name is resolved with each probe, or late")
	}
}
