package probe

import (
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

func sampleRoom() DiskReport {
	return DiskReport{Identity: Identity("rides", "us-east"), Boot: 1 << 60, Sequence: 300, Node: "us-east-1", Free: 1 << 40, Floor: 1 << 30, Short: true}
}

func TestADiskReportDecodesToItselfAndADamagedOneIsRefused(t *testing.T) {
	want := sampleRoom()
	raw := want.Append(nil)
	if got, err := DecodeDiskReport(raw); err != nil || got != want {
		t.Errorf("got %+v, %v", got, err)
	}
	for i := range raw {
		broken := append([]byte(nil), raw...)
		broken[i] ^= 0x10
		if _, err := DecodeDiskReport(broken); err == nil {
			t.Errorf("byte %d flipped is not seen", i)
		}
		if _, err := DecodeDiskReport(raw[:i]); err == nil {
			t.Errorf("%d bytes of %d pass", i, len(raw))
		}
	}
	raw[len(roomMagic)] = DiskReportVersion + 1
	text := fmt.Sprintf("%d, and this build supports %d", DiskReportVersion+1, DiskReportVersion)
	if _, err := DecodeDiskReport(raw); !errors.Is(err, ErrVersion) || !strings.Contains(err.Error(), text) {
		t.Errorf("a newer version gives %v", err)
	}
}

// A build that does not know DiskReports must take none for a probe, and the other way round.
func TestDiskReportsAndProbesAreNotTakenForEachOther(t *testing.T) {
	r, p := sampleRoom(), sample()
	if _, err := Decode(r.Append(nil), nil); !errors.Is(err, ErrPacket) {
		t.Errorf("a Room as a Packet: %v", err)
	}
	if _, err := DecodeDiskReport(p.Append(nil)); !errors.Is(err, ErrPacket) {
		t.Errorf("a Packet as a Room: %v", err)
	}
}

func TestOnlyTheLatestDiskReportCountsUntilItExpires(t *testing.T) {
	var r diskReports
	now := time.Now()
	tell := func(boot, sequence uint64, short bool) int64 {
		r.note(now, DiskReport{Node: "a", Boot: boot, Sequence: sequence, Short: short})
		return r.shorts.Load()
	}
	for i, x := range []struct {
		boot, sequence uint64
		short          bool
		want           int64
	}{{1, 5, true, 1}, {1, 4, false, 1}, {1, 6, false, 0}, {1, 7, true, 1}, {2, 1, false, 0}, {2, 2, true, 1}} {
		if got := tell(x.boot, x.sequence, x.short); got != x.want {
			t.Errorf("step %d: %d are short", i, got)
		}
	}
	all := func(string) bool { return true }
	if r.forget(now.Add(diskReportFor), all); r.shorts.Load() != 1 {
		t.Error("forgotten too early")
	}
	if r.forget(now.Add(diskReportFor+1), all); r.shorts.Load() != 0 {
		t.Error("what was told long ago counts")
	}
	tell(3, 1, true)
	if r.forget(now, func(string) bool { return false }); r.shorts.Load() != 0 {
		t.Error("a node that left the region counts")
	}
	for i := range MaxNodes + 10 {
		r.note(now, DiskReport{Node: fmt.Sprint(i)})
	}
	if n := len(r.list()); n != MaxNodes {
		t.Errorf("%d nodes are kept", n)
	}
}

func TestProbersTellOfTheirDisks(t *testing.T) {
	var short atomic.Bool
	f := newFleetWith(t, func(o *Options) {
		if o.Node == "a" {
			o.DiskState = func() (free, floor uint64, lacks bool) { return 7, 9, short.Load() }
		}
	}, "a", "b")
	await := func(what string, holds func(map[string]DiskReport) bool) {
		deadline := time.After(30 * time.Second)
		for !holds(f.probers["b"].LowOnDisk()) {
			select {
			case <-deadline:
				t.Fatalf("waited in vain for %s", what)
			case <-time.After(time.Millisecond):
			}
		}
	}
	short.Store(true)
	await("the news", func(m map[string]DiskReport) bool { return m["a"].Free == 7 && m["a"].Floor == 9 })
	short.Store(false)
	await("the good news", func(m map[string]DiskReport) bool { return len(m) == 0 })
}

func FuzzDecodeRoom(f *testing.F) {
	r := sampleRoom()
	f.Add(r.Append(nil))
	f.Add((&DiskReport{Node: "a"}).Append(nil))
	f.Add([]byte("WSPR\x01"))
	f.Fuzz(func(t *testing.T, raw []byte) {
		r, err := DecodeDiskReport(raw)
		if err != nil {
			return
		}
		if again, err := DecodeDiskReport(r.Append(nil)); err != nil || again != r {
			t.Errorf("%+v reads back as %+v, %v", r, again, err)
		}
	})
}
