package network

import (
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"github.com/watershed-db/watershed/internal/leftout"
	"github.com/watershed-db/watershed/jepsen/child"
)

// isolate runs the test again in a new network namespace. It reports whether this is that run.
func isolate(t *testing.T) bool {
	const isolated = "NETWORK_TEST_ISOLATED"
	if os.Getenv(isolated) != "" {
		return true
	}
	tun, err := os.OpenFile("/dev/net/tun", os.O_RDWR, 0)
	if err != nil {
		leftout.Skip(t, "network namespaces", err)
	}
	tun.Close()
	var out child.Tail
	cmd := exec.Command(os.Args[0], "-test.v", "-test.run=^"+t.Name()+"$")
	cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), isolated+"=1"), &out, &out
	cmd.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags:  syscall.CLONE_NEWUSER | syscall.CLONE_NEWNET,
		UidMappings: []syscall.SysProcIDMap{{HostID: os.Getuid(), Size: 1}},
		GidMappings: []syscall.SysProcIDMap{{HostID: os.Getgid(), Size: 1}},
	}
	p, err := child.Start(cmd)
	if err != nil {
		leftout.Skip(t, "network namespaces", err)
	}
	if err := p.Err(); err != nil {
		t.Fatalf("%v\n%s", err, out.String())
	}
	if strings.Contains(out.String(), "--- SKIP") {
		leftout.Skip(t, "network namespaces", out.String())
	}
	t.Log(out.String())
	return false
}

// needRights skips the test where a new user namespace brings no rights, as under some security modules.
func needRights(t *testing.T) {
	if err := bringUp("lo"); err != nil {
		t.Skipf("the namespace cannot be configured: %v", err)
	}
}

func TestNamespaces(t *testing.T) {
	if isolate(t) {
		needRights(t)
		testMode(t, Namespaces)
	}
}

func TestNamespacesRefuseANamespaceThatIsInUse(t *testing.T) {
	if !isolate(t) {
		return
	}
	needRights(t)
	first, err := New(Namespaces, 1)
	check(t, err)
	defer first.Close()
	if _, err := New(Namespaces, 1); err == nil || !strings.Contains(err.Error(), "tun0 is up") {
		t.Errorf("got %v, want a refusal that names the interface", err)
	}
}
