package child

import (
	"fmt"
	"os"
	"regexp"
	"strconv"
)

var residentLines = regexp.MustCompile(`VmHWM:\s*(\d+) kB\s*VmRSS:\s*(\d+) kB`)

// ResidentMiB returns the memory that a process has resident, and the most that it has had. It needs Linux.
func ResidentMiB(pid int) (now, most int, _ error) {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		return 0, 0, err
	}
	found := residentLines.FindSubmatch(status)
	if found == nil {
		return 0, 0, fmt.Errorf("process %d does not tell its memory", pid)
	}
	most, _ = strconv.Atoi(string(found[1])) // digits
	now, _ = strconv.Atoi(string(found[2]))
	return now >> 10, most >> 10, nil
}
