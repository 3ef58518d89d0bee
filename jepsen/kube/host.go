package kube

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/internal/leftout"
)

const (
	// folderVariable is set for a test that runs on the machine. It names the only folder that the machine may write.
	folderVariable = "WATERSHED_MACHINE"
	// cniVariable names the folder with the CNI plugins.
	cniVariable = "WATERSHED_CNI"
	pauseImage  = "pause"
)

// host is a folder and cgroups for processes in namespaces of their own.
type host struct {
	folder  string
	groups  []cgroup
	janitor *exec.Cmd
	alive   io.Closer // the janitor's input
}

// sweep removes cgroups and a folder once its input ends, so it also does after this process was killed. A cgroup can't go before its
// last process.
const sweep = `cat
for group in "${@:2}"; do
  for _ in {1..600}; do
    [ -d "$group" ] || continue 2
    find "$group" -depth -type d -delete 2>/dev/null || sleep 0.1
  done
  echo "$group still has processes" && exit 1
done
rm -rf --one-file-system "$1"`

func openHost() (*host, error) {
	if os.Geteuid() != 0 {
		return nil, errors.New("a kubelet needs root")
	}
	parents, err := ownCgroups()
	if err != nil {
		return nil, err
	}
	h := new(host)
	h.folder, err = os.MkdirTemp("", "watershed-machine-")
	if err != nil {
		return nil, err
	}
	h.janitor = exec.Command("bash", "-c", sweep, "janitor", h.folder)
	for _, parent := range parents {
		g := parent.below(filepath.Base(h.folder))
		h.groups, h.janitor.Args = append(h.groups, g), append(h.janitor.Args, g.folder)
	}
	h.janitor.Stdout, h.janitor.Stderr = os.Stderr, os.Stderr
	h.alive, err = h.janitor.StdinPipe()
	if err == nil {
		err = startJanitor(h.janitor)
	}
	if err != nil {
		return nil, errors.Join(err, os.Remove(h.folder))
	}
	for _, g := range h.groups {
		if err := g.create(); err != nil {
			return nil, errors.Join(err, h.close())
		}
	}
	return h, nil
}

func (h *host) close() error { return errors.Join(h.alive.Close(), h.janitor.Wait()) }

// first is the first process of the namespaces: it collects orphans, and all others end with it. The cgroups that it has got when its input
// ends become the roots of the command's.
const first = `cat; unshare --cgroup -- "$@"; exit`

// run runs a command in new namespaces, and in the host's cgroups.
func (h *host) run(output io.Writer, env []string, command ...string) error {
	cmd := exec.Command("bash", append([]string{"-c", first, "machine"}, command...)...)
	cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), env...), output, output
	wait, err := cmd.StdinPipe()
	if err != nil {
		return err
	}
	p, err := startIsolated(cmd)
	if err != nil {
		return err
	}
	defer p.Kill()
	for _, g := range h.groups {
		if err := g.set("cgroup.procs", p.Pid()); err != nil {
			return err
		}
	}
	return errors.Join(wait.Close(), p.Err())
}

// CanHost returns why this machine can't host a kubelet, whatever is installed, or nil.
func CanHost() error {
	h, err := openHost()
	if err != nil {
		return err
	}
	const try = `mount -t proc proc /proc && mount -t sysfs -o ro sysfs /sys && cd "$0" && mkdir low up work all &&
mount -t overlay -o lowerdir=low,upperdir=up,workdir=work overlay all`
	var said bytes.Buffer
	if err = h.run(&said, nil, "bash", "-c", try, h.folder); err != nil {
		err = fmt.Errorf("containers can't be made in a user namespace: %w %s", err, strings.Join(strings.Fields(said.String()), " "))
	}
	return errors.Join(err, h.close())
}

// OnMachine reports whether Host has started this process.
func OnMachine() bool { return os.Getenv(folderVariable) != "" }

// Host runs the calling test again, on a machine of its own, where it calls StartMachine. That machine is namespaces and cgroups without a
// route out, and nothing of it stays behind. It can't build anything, so prepare returns the binaries of the images watershed:TAG by their
// tags, and further variables for the test.
func Host(t *testing.T, prepare func() (binaries map[string]string, env []string)) {
	if err := CanHost(); err != nil {
		t.Skip("this machine can't host a kubelet: ", err)
	}
	need(t, "kubelet", "kube-proxy", "coredns", "containerd", "ctr", "runc", "ip", "nft", "helm", filepath.Join(cmp.Or(os.Getenv(cniVariable), cniVariable), "bridge"))
	need(t, controlPlane...)
	binaries, env := prepare()
	h, err := openHost()
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := h.close(); err != nil {
			t.Errorf("the machine is not removed: %v", err)
		}
	}()
	temporary := filepath.Join(h.folder, "tmp")
	if err := errors.Join(os.Mkdir(temporary, 0o755), os.Chmod(h.folder, 0o755), h.buildImages(binaries)); err != nil {
		t.Fatal(err)
	}
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	env = append(env, folderVariable+"="+h.folder, "TMPDIR="+temporary, "HOME="+temporary, "XDG_CACHE_HOME="+temporary, "NO_PROXY=*", "no_proxy=*")
	if err := h.run(t.Output(), env, self, "-test.v", "-test.run=^"+regexp.QuoteMeta(t.Name())+"$"); err != nil {
		t.Errorf("on the machine: %v", err)
	}
}

func need(t testing.TB, programs ...string) {
	for _, program := range programs {
		if _, err := exec.LookPath(program); err != nil {
			leftout.Skip(t, "Kubernetes", program+" is not installed")
		}
	}
}
