package peers

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"

	"github.com/watershed-db/watershed/jepsen/child"
	"github.com/watershed-db/watershed/jepsen/flink"
)

// Cluster is a Flink in one JVM that runs any number of scripts. It is not safe for concurrent use.
type Cluster struct {
	*child.Process
	requests io.Writer
	answers  *bufio.Reader
	log      child.Tail
}

// StartCluster starts a Flink that keeps its state on the heap and its checkpoints in dir. Each option is KEY=VALUE, and overrides
// earlier ones. The first call on a machine has Maven fetch Flink.
func StartCluster(ctx context.Context, dir string, options []string) (*Cluster, error) {
	java, _ := files.ReadFile("flink/Cluster.java") // embedded
	classes, err := flink.Fetch(ctx, "Cluster", java)
	if err = errors.Join(err, os.MkdirAll(dir, 0o755)); err != nil {
		return nil, err
	}
	shared := []string{"rest.bind-port=0", "jobmanager.bind-host=127.0.0.1", "taskmanager.bind-host=127.0.0.1",
		"taskmanager.memory.network.min=256m", "taskmanager.memory.network.max=256m", "taskmanager.memory.managed.size=1g",
		"taskmanager.numberOfTaskSlots=20"}
	arguments := jvmArguments(dir, slices.Concat(heap, shared, options))

	c := &Cluster{}
	cmd := exec.Command("java", append(arguments, "-cp", classes+":"+classes+"/jars/*", "Cluster")...)
	cmd.Stderr = &c.log
	in, inErr := cmd.StdinPipe()
	out, outErr := cmd.StdoutPipe()
	if err := errors.Join(inErr, outErr); err != nil {
		return nil, err
	}
	c.requests, c.answers = in, bufio.NewReader(out)
	c.Process, err = child.Start(cmd)
	if err != nil {
		return nil, fmt.Errorf("start Flink: %w", err)
	}
	return c, nil
}

// Submit starts the jobs of a script's file.
func (c *Cluster) Submit(ctx context.Context, file string) error { return c.ask(ctx, file) }

// Cancel ends all jobs. It fails if one of them has failed.
func (c *Cluster) Cancel(ctx context.Context) error { return c.ask(ctx, "cancel") }

// ask sends a request and waits for its answer. After a failure the cluster has ended.
func (c *Cluster) ask(ctx context.Context, request string) error {
	defer context.AfterFunc(ctx, c.Kill)()
	_, err := fmt.Fprintln(c.requests, request)
	if err == nil {
		_, err = c.answers.ReadString('\n')
	}
	if err != nil {
		c.Kill() // and waits until its log is complete
		return fmt.Errorf("ask Flink: %w: %s", errors.Join(ctx.Err(), err), &c.log)
	}
	return nil
}
