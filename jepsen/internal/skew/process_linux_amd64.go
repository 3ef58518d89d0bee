package skew

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// stopWithin is how long the threads of a process may take to stop on a busy machine.
const stopWithin = 10 * time.Second

var errReading = errors.New("it is stopped in the middle of reading a clock")

// probe writes a zero over a zero in the padding of this process's own vDSO.
func probe() error {
	if err := checkProc(); err != nil {
		return err
	}
	v, err := openVDSO(os.Getpid())
	if err != nil {
		return err
	}
	defer v.memory.Close()
	if _, err := v.setting(); err != nil {
		return err
	}
	_, err = v.memory.WriteAt([]byte{0}, v.end-1)
	return err
}

func checkProc() error {
	if self, _ := os.Readlink("/proc/self"); self != strconv.Itoa(os.Getpid()) {
		return errors.New("/proc does not show this pid namespace")
	}
	return nil
}

// checkChild keeps this package away from other processes, such as one that got the pid of a child that has ended.
func checkChild(pid int) error {
	if err := checkProc(); err != nil {
		return err
	}
	_, parent, err := stat(fmt.Sprintf("/proc/%d", pid))
	if err == nil && parent != os.Getpid() {
		return errors.New("it is not a child of this process")
	}
	return err
}

// stat returns the state and the parent of the process or thread with a folder in /proc.
func stat(dir string) (state string, parent int, err error) {
	text, err := os.ReadFile(dir + "/stat")
	if err != nil {
		return "", 0, err
	}
	_, err = fmt.Sscan(string(text[strings.LastIndex(string(text), ")")+1:]), &state, &parent)
	return state, parent, err
}

func set(pid int, step time.Duration, drift float64) error {
	if err := checkChild(pid); err != nil {
		return err
	}
	v, err := openVDSO(pid)
	if err != nil {
		return err
	}
	defer v.memory.Close()
	change := func() error { return setStopped(pid, v, step, drift) }
	if some, _ := stopped(pid); some {
		return change()
	}
	for deadline := time.Now().Add(stopWithin); ; time.Sleep(time.Millisecond) {
		if err := unix.Kill(pid, unix.SIGSTOP); err != nil {
			return err
		}
		err := errors.Join(change(), unix.Kill(pid, unix.SIGCONT))
		if !errors.Is(err, errReading) || time.Now().After(deadline) {
			return err
		}
	}
}

// setStopped changes the clocks of a process that has been sent SIGSTOP.
func setStopped(pid int, v *vdso, step time.Duration, drift float64) error {
	if err := awaitStop(pid, v); err != nil {
		return err
	}
	old, err := v.setting()
	if err != nil {
		return err
	}
	if old.Version == 0 && inside(pid, v) { // the kernel's code would go on in the middle of the jump, or with the true time
		return errReading
	}
	var monotonic unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_MONOTONIC, &monotonic); err != nil {
		return err
	}
	return v.patch(old.next(time.Now().UnixNano(), monotonic.Nano(), step, drift))
}

func awaitStop(pid int, v *vdso) error {
	for deadline := time.Now().Add(stopWithin); time.Now().Before(deadline); time.Sleep(200 * time.Microsecond) {
		if some, all := stopped(pid); some && all {
			return nil
		}
		if _, err := v.setting(); err != nil {
			return fmt.Errorf("it has ended: %w", err)
		}
	}
	return fmt.Errorf("it has not stopped after %v", stopWithin)
}

func threads(pid int) []string {
	dirs, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*", pid)) // the pattern is valid
	return dirs
}

// stopped reports whether some thread of a process is stopped, and whether all are as good as stopped. A thread that waits
// for a hung disk is: it stops before it runs another instruction.
func stopped(pid int) (some, all bool) {
	all = true
	for _, dir := range threads(pid) {
		state, _, _ := stat(dir)
		some = some || state == "T"
		all = all && state != "R" && state != "S"
	}
	return some, all
}

// inside reports whether a thread of a stopped process is in the vDSO.
func inside(pid int, v *vdso) bool {
	for _, dir := range threads(pid) {
		text, _ := os.ReadFile(dir + "/syscall") // it ends with the program counter
		last := strings.TrimSpace(string(text[strings.LastIndex(string(text), " ")+1:]))
		if pc, err := strconv.ParseInt(last, 0, 64); err == nil && v.start <= pc && pc < v.end {
			return true
		}
	}
	return false
}
