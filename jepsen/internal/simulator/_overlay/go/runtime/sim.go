package runtime

import (
	"internal/abi"
	"internal/runtime/maps"
	"unsafe"
)

// Sim holds the settings and the counters of the simulation.
var Sim struct {
	Shuffle     uint64 // one switch in so many goes to a random runnable goroutine
	Slack       int64  // timers fire up to so many nanoseconds late
	Headroom    uint64 // the heap grows by at least so many bytes between two collections
	MaxHeap     uint64 // the program ends if more bytes are live
	LogSwitches bool   // print each switch, to find where two runs part

	Switches uint64
	History  uint64 // a hash of all switches and their times
}

const (
	simEpoch = 1798761600e9 // 2027-01-01

	// Computing takes no virtual time, so a busy loop would stop the clock. These bounds let it run on.
	simMaxBurst        = 4000 // switches in one instant
	simSwitchesPerTick = 100  // beyond those
	simLocksPerTick    = 5000 // by a goroutine that never waits
	simTick            = 1e6
)

type simProcess struct {
	held      bool   // frozen or killed
	woken     gQueue // its goroutines that would have run meanwhile
	clockStep int64
}

var sim struct {
	bubble              *synctestBubble // synctest's fake clock and timers
	running, collecting bool

	inside, outside, choices uint64 // streams of random numbers
	identities               uint64
	heapGoal                 uint64
	burst, locks             int

	head, tail uint16
	queue      [1 << 16]guintptr
	processes  [1 << 15]simProcess
}

// SimRun runs f, and all goroutines that it starts, in virtual time. None of them runs after f has returned.
func SimRun(seed uint64, f func()) {
	sim.inside = simRandom(&seed)
	sim.choices = simRandom(&seed)
	sim.bubble = &synctestBubble{now: simEpoch, running: 1}
	sim.heapGoal = Sim.Headroom
	getg().bubble, sim.running = sim.bubble, true
	f()
	getg().bubble, getg().simPid, sim.running = nil, 0, false
}

// SimClock returns the virtual time in nanoseconds.
func SimClock() int64 {
	if sim.bubble == nil {
		return simEpoch
	}
	return sim.bubble.now
}

// SimPid returns the caller's process. The kernel is 0, and its calls reach the real system.
//
//go:nosplit
//go:noinline
func SimPid() int { return int(getg().simPid) }

// SimSetPid moves the caller to a process, and returns its previous one.
//
//go:noinline
func SimSetPid(pid int) (previous int) {
	gp := getg()
	previous, gp.simPid = int(gp.simPid), int32(pid)
	return previous
}

// SimHold keeps the goroutines of a process from running, or lets them run again.
func SimHold(pid int, held bool) {
	p := &sim.processes[pid]
	p.held = held
	for !held && !p.woken.empty() {
		simPut(p.woken.pop())
	}
}

// SimStepClock puts the wall clock of a process ahead.
func SimStepClock(pid int, nanoseconds int64) { sim.processes[pid].clockStep = nanoseconds }

// SimJoin moves a goroutine that a timer has started to the timer's process.
func SimJoin(pid int) {
	SimSetPid(pid)
	if sim.processes[pid].held {
		Gosched()
	}
}

// SimLock is called before each lock of a mutex.
//
//go:noinline
func SimLock() {
	if gp := getg(); gp.simPid != 0 && !sim.collecting {
		sim.locks++
		if sim.locks > simLocksPerTick && gp.m.locks == 0 {
			timeSleep(simTick)
		}
	}
}

// SimRand returns a number that the seed decides.
func SimRand() uint64 { return rand() }

// simRandom is SplitMix64.
//
//go:nosplit
func simRandom(state *uint64) uint64 {
	*state += 0x9e3779b97f4a7c15
	z := *state
	z = (z ^ z>>30) * 0xbf58476d1ce4e5b9
	z = (z ^ z>>27) * 0x94d049bb133111eb
	return z ^ z>>31
}

func simNow() (sec int64, nsec int32, mono int64) {
	mono = SimClock()
	wall := mono + sim.processes[getg().simPid].clockStep
	return wall / 1e9, int32(wall % 1e9), mono
}

func simPut(gp *g) {
	sim.queue[sim.tail].set(gp)
	sim.tail++
	if sim.tail == sim.head {
		throw("the simulation has too many runnable goroutines")
	}
}

// simSchedule returns the goroutine that runs next. While there is none, time passes.
func simSchedule() *g {
	for sim.running && !sim.collecting {
		if sim.head == sim.tail {
			when := sim.bubble.timers.wakeTime()
			if when == 0 {
				throw("all goroutines of the simulation wait forever")
			}
			sim.burst = 0
			simAdvance(when + 1 + int64(simRandom(&sim.choices)%uint64(Sim.Slack)))
			continue
		}
		sim.burst++
		if sim.burst > simMaxBurst {
			sim.burst -= simSwitchesPerTick
			simAdvance(sim.bubble.now + simTick)
		}
		gp := simTake()
		if p := &sim.processes[gp.simPid]; p.held {
			p.woken.pushBack(gp)
			continue
		}
		simRecord(gp)
		return gp
	}
	return nil
}

func simAdvance(to int64) {
	b := sim.bubble
	b.now = max(b.now, to)
	b.timers.check(b.now, b)
}

func simTake() *g {
	if n := sim.tail - sim.head; n > 1 && simRandom(&sim.choices)%Sim.Shuffle == 0 {
		other := sim.head + uint16(simRandom(&sim.choices)%uint64(n))
		sim.queue[sim.head], sim.queue[other] = sim.queue[other], sim.queue[sim.head]
	}
	gp := sim.queue[sim.head].ptr()
	sim.head++
	return gp
}

func simRecord(gp *g) {
	sim.locks = 0
	Sim.Switches++
	Sim.History = ((Sim.History<<7 | Sim.History>>57) ^ (uint64(gp.startpc) + uint64(sim.bubble.now))) * 0x100000001b3
	if Sim.LogSwitches {
		println(sim.bubble.now-simEpoch, gp.simPid, hex(sim.inside), funcname(findfunc(gp.startpc)))
	}
}

// simCollect collects garbage while the simulation stands still, so no goroutine can tell when that happens.
func simCollect() {
	gp := getg()
	if gp.bubble == nil || gp != gp.m.curg || gp.m.locks > 0 || gp.m.mallocing != 0 || gp.m.preemptoff != "" {
		return
	}
	gp.bubble, sim.collecting = nil, true
	GC()
	gp.bubble, sim.collecting = sim.bubble, false
	live := gcController.heapMarked
	if live > Sim.MaxHeap {
		println("the simulation needs more than", Sim.MaxHeap>>20, "MiB of memory: play a shorter or smaller schedule")
		exit(2)
	}
	sim.heapGoal = live + max(Sim.Headroom, live/3)
}

// simMoveTimer puts a changed timer in its place at once. Otherwise the one heap of all processes would be rebuilt for it.
func simMoveTimer(t *timer) {
	ts := t.ts
	if t.state&timerZombie != 0 {
		ts.zombies.Add(-1)
	}
	t.state &^= timerZombie | timerModified
	i := len(ts.heap) - 1
	for heap := ts.heap; heap[i].timer != t; {
		i--
	}
	ts.heap[i].when = t.when
	ts.siftUp(i)
	ts.siftDown(i)
	ts.updateMinWhenHeap()
}

func simInitMaps() { maps.SimHash = simHash }

// simHash is typehash without addresses. They differ from run to run, and would decide the order of a map.
func simHash(t *abi.Type, p unsafe.Pointer, h uintptr) uintptr {
	if t.PtrBytes == 0 || t.Equal == nil {
		return typehash(t, p, h)
	}
	switch t.Kind() {
	case abi.Pointer, abi.Chan, abi.UnsafePointer:
		identity := simIdentity(*(*unsafe.Pointer)(p))
		return memhash64(noescape(unsafe.Pointer(&identity)), h)
	case abi.Interface:
		dynamic := (*eface)(p)._type
		if dynamic == nil {
			return h
		}
		if len((*interfacetype)(unsafe.Pointer(t)).Methods) > 0 {
			dynamic = (*iface)(p).tab.Type
		}
		switch {
		case dynamic.Equal == nil:
			return typehash(t, p, h) // which panics
		case dynamic.IsDirectIface():
			return simHash(dynamic, unsafe.Pointer(&(*eface)(p).data), h)
		}
		return simHash(dynamic, (*eface)(p).data, h)
	case abi.Array:
		a := (*arraytype)(unsafe.Pointer(t))
		for i := range a.Len {
			h = simHash(a.Elem, add(p, i*a.Elem.Size_), h)
		}
		return h
	case abi.Struct:
		for _, f := range (*structtype)(unsafe.Pointer(t)).Fields {
			if !f.Name.IsBlank() {
				h = simHash(f.Typ, add(p, f.Offset), h)
			}
		}
		return h
	}
	return typehash(t, p, h)
}

// simIdentity numbers objects in the order in which they are first hashed. The number lies in the record with which synctest would tie
// the object to its bubble, so it goes with the object.
func simIdentity(p unsafe.Pointer) uint64 {
	span := spanOfHeap(uintptr(p))
	if span == nil {
		return uint64(uintptr(p))
	}
	if getOrSetBubbleSpecial(p, sim.identities+1, true) == bubbleAssocCurrentBubble {
		sim.identities++
		return sim.identities
	}
	record, _ := span.specialFindSplicePoint(uintptr(p)-span.base(), _KindSpecialBubble)
	return (*specialBubble)(unsafe.Pointer(*record)).bubbleid
}
