package simulator

// libraryEdits are all changes to existing files of Go's library. The new files are in _overlay/go. DESIGN.md gives the overview.
var libraryEdits = [][]edit{schedulerEdits, clockEdits, randomEdits, collectorEdits, processEdits, fileEdits, socketEdits}

// Goroutines belong to processes, wait in one seeded queue, and run until they block.
var schedulerEdits = []edit{
	replace("runtime/runtime2.go", "\tbubble  *synctestBubble\n", "\tbubble  *synctestBubble; simPid int32\n"),
	replace("runtime/proc.go", "newg.bubble = callergp.bubble", "newg.bubble, newg.simPid = callergp.bubble, callergp.simPid"),
	replace("runtime/proc.go", "\tgp.bubble = nil\n", "\tgp.bubble, gp.simPid = nil, 0\n"),
	prepend("runtime/proc.go", "runqput", "if gp.bubble != nil { simPut(gp); return }"),
	replace("runtime/proc.go", "\t// local runq\n", "\tif runqempty(pp) { if gp := simSchedule(); gp != nil { return gp, false, false } }\n"),
	replace("runtime/proc.go", "if preempted && sched.gcwaiting.Load() {", "if preempted && sched.gcwaiting.Load() || gp.bubble != nil {"),
	prepend("runtime/proc.go", "retake", "if true { return 0 }"),
	prepend("runtime/proc.go", "LockOSThread", "if getg().bubble != nil { return }"),
	// Unlike in synctest, time also passes while a goroutine waits for a mutex: a node holds some across an fsync.
	prepend("runtime/synctest.go", "(bubble *synctestBubble) changegstatus", "if true { return }"),
	prepend("runtime/synctest.go", "(bubble *synctestBubble) incActive", "if true { return }"),
	prepend("runtime/synctest.go", "(bubble *synctestBubble) decActive", "if true { return }"),
	prepend("runtime/synctest.go", "synctest_isInBubble", "if true { return false }"),
	prepend("sync/mutex.go", "(m *Mutex) Lock", "simruntime.SimLock()"),
	prepend("time/sleep.go", "AfterFunc", "pid, call := simruntime.SimPid(), f; f = func() { simruntime.SimJoin(pid); call() }"),
	// A test binary runs its tests inside the simulation.
	replace("testing/testing.go", "\nfunc (m *M) Run() (code int) {",
		"\nvar Sim func(run func() int) int; func (m *M) Run() (code int) { if run := Sim; run != nil { Sim = nil; return run(m.Run) };"),
}

// Each process has a wall clock of its own, and all share the monotonic one.
var clockEdits = []edit{
	prepend("runtime/time.go", "time_runtimeNow", "if true { return simNow() }"),
	prepend("runtime/time.go", "time_runtimeNano", "if true { return SimClock() }"),
	prepend("runtime/sema.go", "internal_sync_nanotime", "if true { return SimClock() }"),
	// These two are for speed: one heap holds the timers of all processes.
	replace("runtime/time.go", "\tt.when = when\n\tif t.state&timerHeaped != 0 {",
		"\tt.when = when\n\tif t.state&timerHeaped != 0 && t.isFake { simMoveTimer(t) } else if t.state&timerHeaped != 0 {"),
	replace("runtime/time.go", "force = ts == &getg().m.p.ptr().timers &&", "force = (bubble != nil || ts == &getg().m.p.ptr().timers) &&"),
	inProcess("syscall/zsyscall_linux_amd64.go", "Getrusage", "return nil"),
}

// The seed decides all that Go leaves to chance: random numbers, select, ties between timers, and the order of maps.
var randomEdits = []edit{
	replace("runtime/rand.go", "globalRand.state.Init(*seed)", "globalRand.state.Init([32]byte{1})"),
	replace("runtime/rand.go", "mp.cheaprand = uint32(rand())", "mp.cheaprand = uint32(seed[0])"),
	replace("runtime/rand.go", "mp.cheaprand64 = rand()", "mp.cheaprand64 = seed[1]"),
	prepend("runtime/rand.go", "rand",
		"if gp := getg(); gp.bubble != nil { return simRandom(&sim.inside) } else if gp == gp.m.curg { return simRandom(&sim.outside) }"),
	replace("runtime/select.go", "cheaprandn(uint32(norder + 1))", "randn(uint32(norder + 1))"),
	replace("runtime/time.go", "t.rand = cheaprand()", "t.rand = uint32(rand())"),
	prepend("crypto/internal/sysrand/rand.go", "Read", "if true { for i := range b { b[i] = byte(simruntime.SimRand()) }; return }"),
	replace("runtime/proc.go", "maps.AlgInit()", "simInitMaps(); maps.AlgInit()"),
	replaceAll("internal/runtime/maps/map.go", "typ.Hasher(", "simHash(typ, "),
	replaceAll("internal/runtime/maps/runtime.go", "typ.Hasher(", "simHash(typ, "),
	replaceAll("internal/runtime/maps/runtime_fast64.go", "memHash64AES(", "simHash64(typ, "),
	replaceAll("internal/runtime/maps/runtime_fast64.go", "memHash64Fallback(", "simHash64(typ, "),
	replaceAll("internal/runtime/maps/table.go", "typ.Hasher(", "simHash(typ, "),
}

// No goroutine can observe the garbage collector, so its timing needs no seed.
var collectorEdits = []edit{
	prepend("runtime/malloc.go", "mallocgc", "if sim.running && gcController.heapLive.Load() > sim.heapGoal { simCollect() }"),
	prepend("runtime/mgc.go", "GC", "if getg().bubble != nil { return }"),
	replace("runtime/mgc.go", "if poolcleanup != nil {", "if false {"),
	prepend("runtime/mfinal.go", "SetFinalizer", "if getg().bubble != nil { return }"),
	prepend("runtime/mcleanup.go", "AddCleanup", "if SimPid() != 0 || sim.running { return Cleanup{} }"),
	inProcess("runtime/debug/garbage.go", "SetMemoryLimit", "return 1<<63 - 1"),
	inProcess("runtime/debug/garbage.go", "ReadGCStats", "return"),
	inProcess("runtime/metrics/sample.go", "Read",
		"defer func() { for i := range m { if v := &m[i].Value; v.kind == KindFloat64Histogram { clear(v.Float64Histogram().Counts) } else { v.scalar = 0 } } }()"),
}

// Processes are groups of goroutines.
var processEdits = []edit{
	inProcess("os/exec/exec.go", "(c *Cmd) Start", "return c.simStart()"),
	inProcess("os/exec/exec.go", "(c *Cmd) Wait", "return c.simWait()"),
	inProcess("os/proc.go", "Exit", "Sim.Exit(code)"),
	inProcess("os/exec.go", "Getpid", "return Sim.Getpid()"),
	inProcess("os/exec.go", "(p *Process) Signal", "return syscall.Kill(p.Pid, sig.(syscall.Signal))"),
	inProcess("os/signal/signal.go", "Notify", "return"),
	prepend("syscall/zsyscall_linux_amd64.go", "Kill", "if true { return Sim.Kill(pid, sig) }"),
	inProcess("syscall/env_unix.go", "Getenv", "if v, ok := Sim.Getenv(key); ok { return v, true }"),
}

// Files are real, and the kernel learns of each change before it happens.
var fileEdits = []edit{
	inProcess("syscall/syscall_linux.go", "Syscall", "if answered, e := simCall(trap, a1, a2, a3, 0); answered { return 0, 0, e }"),
	inProcess("syscall/syscall_linux.go", "Syscall6", "if answered, e := simCall(trap, a1, a2, a3, a4); answered { return 0, 0, e }"),
	inProcess("syscall/syscall_unix.go", "Write", "if e := Sim.BeforeWrite(fd, -1, len(p)); e != 0 { return -1, e }"),
	inProcess("syscall/syscall_unix.go", "Pwrite", "if e := Sim.BeforeWrite(fd, offset, len(p)); e != 0 { return -1, e }"),
	prepend("internal/poll/copy_file_range_unix.go", "CopyFileRange", "if true { return 0, false, nil }"),
	inProcess("os/file.go", "OpenFile", "return Sim.OpenFile(name, flag, perm)"),
	inProcess("os/file.go", "Mkdir", "return Sim.Mkdir(name, perm)"),
	inProcess("os/file.go", "Rename", "return Sim.Rename(oldpath, newpath)"),
	inProcess("os/file_unix.go", "Link", "return Sim.Link(oldname, newname)"),
	inProcess("os/file_unix.go", "Remove", "return Sim.Remove(name)"),
	inProcess("os/path.go", "RemoveAll", "return Sim.RemoveAll(path)"),
	inProcess("os/stat_linux.go", "fillFileStatFromSys", "defer func() { fs.modTime = Sim.ModTime(fs.sys.Ino) }()"),
}

// Connections are in memory, and no real socket can be made.
var socketEdits = []edit{
	inProcess("net/dial.go", "(d *Dialer) DialContext", "ctx, cancel := d.dialCtx(ctx); defer cancel(); return Sim.Dial(ctx, address)"),
	inProcess("net/dial.go", "(lc *ListenConfig) Listen", "return Sim.Listen(address)"),
	inProcess("net/dial.go", "(lc *ListenConfig) ListenPacket", "return Sim.ListenPacket(address)"),
	prepend("syscall/syscall_unix.go", "Socket", "if true { return -1, EAFNOSUPPORT }"),
}
