package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/child"
	"github.com/watershed-db/watershed/jepsen/internal/network"
	"github.com/watershed-db/watershed/jepsen/port"
)

// Node is a node of a Region, whether it runs or not.
type Node struct {
	ID               string
	Region           *Region
	Raft, GRPC, HTTP string // where others reach it
	Data             string // its data folder
	Zone             string
	Join             bool   // it did not found its region
	More             string // further YAML for its configuration
	Config           string // a file that it runs with, in place of a configuration that is written for it

	host   *network.Host // nil on plain loopback
	listen [3]string     // Raft, GRPC and HTTP as it listens on them

	mu      sync.Mutex
	binary  string
	process *child.Process // the last one
	logFrom int64          // where that one's output begins
	ended   bool           // by Kill or Stop
}

// AddNode adds a node that does not run yet.
func (r *Region) AddNode(id string) (*Node, error) {
	n, err := r.NewNode(id)
	if err == nil {
		r.Nodes = append(r.Nodes, n)
	}
	return n, err
}

// NewNode returns a node that is not among the region's Nodes, so the others' files don't name it.
func (r *Region) NewNode(id string) (_ *Node, err error) {
	n := &Node{ID: id, Region: r}
	n.Data = filepath.Join(n.Dir(), "data")
	if net := r.cluster.Network; net != nil {
		n.host, err = net.AddHost(id)
		if err != nil {
			return nil, err
		}
	}
	for i, public := range []*string{&n.Raft, &n.GRPC, &n.HTTP} {
		*public, n.listen[i], err = n.port()
		if err != nil {
			return nil, err
		}
	}
	return n, os.MkdirAll(n.Dir(), 0o755)
}

func (n *Node) port() (public, listen string, err error) {
	if n.host != nil {
		return n.host.Port()
	}
	p, err := port.Reserve()
	return port.Address(p), port.Address(p), err
}

// Dir returns the folder that has the node's configuration and log.
func (n *Node) Dir() string { return filepath.Join(n.Region.cluster.Dir, n.ID) }

// LogFile returns the file that has the output of all the node's processes.
func (n *Node) LogFile() string { return filepath.Join(n.Dir(), "node.log") }

// LogFiles returns the logs of all nodes that have run, also of those that are in no region's Nodes.
func (c *Cluster) LogFiles() []string {
	names, _ := fs.Glob(os.DirFS(c.Dir), "*/node.log") // the pattern is well formed
	return lists.Map(names, func(name string) string { return filepath.Join(c.Dir, name) })
}

// Install makes a build the one that the node runs from its next start.
func (n *Node) Install(binary string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.binary = binary
}

// Binary returns the build that the node runs from its next start.
func (n *Node) Binary() string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return cmp.Or(n.binary, n.Region.cluster.Binary)
}

// Environment returns this process's environment without Watershed's own variables. It keeps the one that names a seeded bug.
func Environment() (env []string) {
	for _, e := range os.Environ() {
		if name, _, _ := strings.Cut(e, "="); name == "WATERSHED_MUTANT" || !strings.HasPrefix(name, "WATERSHED_") {
			env = append(env, e)
		}
	}
	return append(env, "AWS_EC2_METADATA_DISABLED=true")
}

// Start starts the node unless it runs. It does not wait until the node is ready.
func (n *Node) Start() error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.process != nil && !n.process.Ended() {
		return nil
	}
	config, err := n.WriteConfig()
	if err != nil {
		return err
	}
	log, err := os.OpenFile(n.LogFile(), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
	if err != nil {
		return err
	}
	defer log.Close()
	n.logFrom, err = log.Seek(0, io.SeekEnd)
	if err != nil {
		return err
	}
	cmd := exec.Command(cmp.Or(n.binary, n.Region.cluster.Binary), "node", "--config", config)
	cmd.Stdout, cmd.Stderr, cmd.Env = log, log, append(Environment(), n.Region.cluster.Env...)
	start := child.Start
	if n.host != nil {
		start = n.host.Start
	}
	p, err := start(cmd)
	if err != nil {
		return fmt.Errorf("start %s: %w", n.ID, err)
	}
	n.process, n.ended = p, false
	return nil
}

// Process returns the node's last process, which may have ended, or nil before its first start.
func (n *Node) Process() *child.Process {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.process
}

// Runs reports whether the node has a process, even a frozen one.
func (n *Node) Runs() bool {
	p := n.Process()
	return p != nil && !p.Ended()
}

// Crashed reports whether the node's last process has ended without Kill or Stop.
func (n *Node) Crashed() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.process != nil && n.process.Ended() && !n.ended
}

// toEnd returns the node's process if it runs, and notes that its end is wanted.
func (n *Node) toEnd() *child.Process {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.ended = true
	if n.process == nil || n.process.Ended() {
		return nil
	}
	return n.process
}

// Kill ends the node as kill -9 does, waits until it is gone, and reports whether it ran.
func (n *Node) Kill() (ran bool) {
	p := n.toEnd()
	if p != nil {
		p.Kill()
	}
	return p != nil
}

// Stop ends the node by SIGTERM. It fails if the node ends with an error, or had to be killed after within.
func (n *Node) Stop(within time.Duration) error {
	p := n.toEnd()
	switch {
	case p == nil:
		return nil
	case !p.Stop(within):
		return fmt.Errorf("%s did not stop within %s", n.ID, within)
	case p.Err() != nil:
		return fmt.Errorf("%s stopped with %w", n.ID, p.Err())
	}
	return nil
}

// maxOutput bounds what Output returns.
const maxOutput = 64 << 10

// Output returns the end of what the node's last process has printed.
func (n *Node) Output() string {
	n.mu.Lock()
	from := n.logFrom
	n.mu.Unlock()
	log, err := os.Open(n.LogFile())
	if err != nil {
		return err.Error()
	}
	defer log.Close()
	size, _ := log.Seek(0, io.SeekEnd) // what can't be read is left out
	text, _ := io.ReadAll(io.NewSectionReader(log, max(from, size-maxOutput), maxOutput))
	return strings.TrimSpace(string(text))
}

// pages fetches the nodes' pages. It keeps no connection, since a fault may leave one hanging.
var pages = http.Client{Timeout: 5 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}

// Get fetches one of the node's pages, such as /readyz. It fails unless the status is 200.
func (n *Node) Get(ctx context.Context, path string) (body string, header http.Header, err error) {
	return get(ctx, &pages, "http://"+n.HTTP+path)
}

// Metrics fetches the node's metrics.
func (n *Node) Metrics(ctx context.Context) (string, error) {
	client, scheme, err := n.Region.cluster.scraper()
	if err != nil {
		return "", err
	}
	page, _, err := get(ctx, client, scheme+"://"+n.HTTP+"/metrics")
	return page, err
}

func get(ctx context.Context, with *http.Client, url string) (body string, header http.Header, err error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return "", nil, err
	}
	answer, err := with.Do(request)
	if err != nil {
		return "", nil, err
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(io.LimitReader(answer.Body, 16<<20))
	if err == nil && answer.StatusCode != http.StatusOK {
		err = errors.New(strings.TrimSpace(string(text)))
	}
	return string(text), answer.Header, err
}

// Ready returns why the node is not ready, or nil.
func (n *Node) Ready(ctx context.Context) error {
	if _, _, err := n.Get(ctx, "/readyz"); err != nil {
		return fmt.Errorf("%s is not ready: %w", n.ID, err)
	}
	return nil
}

// AwaitReady waits until the node is ready. It fails when ctx ends, or the node's process does.
func (n *Node) AwaitReady(ctx context.Context) error {
	for {
		err := n.Ready(ctx)
		if p := n.Process(); p != nil && p.Ended() {
			return fmt.Errorf("%s has ended with %v:\n%s", n.ID, p.Err(), n.Output())
		}
		if err == nil || !clock.Sleep(ctx, 100*time.Millisecond) {
			return err
		}
	}
}
