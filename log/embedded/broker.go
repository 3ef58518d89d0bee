// Package embedded runs a Kafka broker of its own in the process, for development and tests: franz-go's kfake with a data
// folder. It speaks the protocol and keeps acknowledged data across a SIGKILL. It is no substitute for Kafka: it also holds
// everything in memory, and a fetch of more than 64 MiB includes the records of aborted transactions.
package embedded

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"sync/atomic"
	"syscall"

	"github.com/hashicorp/go-hclog"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/watershed-db/watershed/internal/durable"
)

var (
	// ErrPortInUse: something else listens on a port of the Config.
	ErrPortInUse = errors.New("port is in use")
	// ErrLocked: another broker runs on the data folder.
	ErrLocked = errors.New("the data directory is in use by another embedded Kafka broker")
)

// Config says where a broker listens and keeps its data.
type Config struct {
	// Ports are the brokers' ports on 127.0.0.1, one each. Without any, there is one broker on a free port.
	Ports []int
	// Advertise is the address that the only broker tells its clients, if they reach it through a proxy.
	Advertise string
	// DataDir is created if it is missing. Empty keeps everything in memory.
	DataDir string
	// NoSync leaves writes to the page cache, which survives a crash of the process but not of the machine.
	NoSync bool
	// Logger is where the broker's warnings go. Nil discards them.
	Logger hclog.Logger
}

// Broker is a running broker.
type Broker struct {
	cluster *kfake.Cluster
	failing [kmsg.MaxKey + 1]atomic.Int32 // by kind of request: the calls of Fail that are in effect
	lock    *durable.LockedFile           // nil without a data folder, like the fields below

	decisions *decisions
}

// Start starts a broker. It returns once it listens.
func Start(config Config) (*Broker, error) {
	logger := cmp.Or(config.Logger, hclog.NewNullLogger())
	ports := config.Ports
	if len(ports) == 0 {
		ports = []int{0}
	}
	for _, p := range ports {
		if err := portFree(p); err != nil {
			return nil, err
		}
	}
	b := &Broker{}
	opts := []kfake.Opt{kfake.Ports(ports...), kfake.ClusterID(newID()),
		kfake.WithLogger(brokerLogger{logger})}
	if config.Advertise != "" {
		opts = append(opts, advertise(config.Advertise))
	}
	if config.DataDir != "" {
		lock, err := lockDir(config.DataDir)
		if err != nil {
			return nil, err
		}
		b.lock = lock
		dir := filepath.Join(config.DataDir, "broker")
		if err := errors.Join(identify(dir), b.finish(dir, logger)); err != nil {
			b.unlock()
			return nil, fmt.Errorf("start embedded kafka in %s: %w", config.DataDir, err)
		}
		opts = append(opts, kfake.DataDir(dir))
		if !config.NoSync {
			opts = append(opts, kfake.SyncWrites())
		}
	}
	cluster, err := kfake.NewCluster(opts...)
	if err != nil {
		b.unlock()
		return nil, fmt.Errorf("start embedded kafka in %s: %w", config.DataDir, err)
	}
	b.cluster = cluster
	decisions := b.decisions
	cluster.Control(func(in kmsg.Request) (kmsg.Response, error, bool) {
		cluster.KeepControl() // kfake drops a function that has answered a request
		if fetch, ok := in.(*kmsg.FetchRequest); ok {
			fetch.MaxBytes = max(fetch.MaxBytes, fetchBytes)
		}
		if describe, ok := in.(*kmsg.DescribeTopicPartitionsRequest); ok && len(describe.Topics) > 0 {
			return describeTopics(cluster, describe), nil, true
		}
		if decisions == nil || b.failing[in.Key()].Load() > 0 { // a restart must not carry out a commit that was refused
			return nil, nil, false
		}
		return decisions.observe(in)
	})
	return b, nil
}

// fetchBytes is the least limit on a whole fetch. When that limit cuts a response short, kfake leaves out which transactions were
// aborted, and their records count. The limits of the partitions still hold.
const fetchBytes = 64 << 20

// finish ends what the broker of the folder had begun when it was killed.
func (b *Broker) finish(dir string, logger hclog.Logger) (err error) {
	b.decisions, err = openDecisions(filepath.Join(filepath.Dir(dir), "decision.json"), logger)
	if err != nil {
		return err
	}
	decided, err := b.decisions.read()
	if err == nil {
		err = finish(dir, decided)
	}
	if err != nil {
		return err
	}
	return b.decisions.write(nil)
}

// Run runs a broker until ctx is done, and then stops it cleanly. ready is called with its addresses once it listens.
func Run(ctx context.Context, config Config, ready func(addrs []string)) error {
	b, err := Start(config)
	if err != nil {
		return err
	}
	defer b.Close()
	if ready != nil {
		ready(b.Addrs())
	}
	<-ctx.Done()
	return nil
}

// Addrs returns HOST:PORT of every broker.
func (b *Broker) Addrs() []string { return b.cluster.ListenAddrs() }

// Close stops the broker and waits for it. It can be called twice.
func (b *Broker) Close() {
	b.cluster.Close()
	b.unlock()
}

func (b *Broker) unlock() {
	if b.decisions != nil {
		_ = b.decisions.file.Close()
		b.decisions = nil
	}
	if b.lock != nil {
		_ = b.lock.Close() // the lock goes with the file
		b.lock = nil
	}
}

// portFree fails if a port is taken, before anything is opened.
func portFree(port int) error {
	if port == 0 {
		return nil
	}
	addr := net.JoinHostPort("127.0.0.1", strconv.Itoa(port))
	l, err := net.Listen("tcp", addr)
	switch {
	case errors.Is(err, syscall.EADDRINUSE):
		return fmt.Errorf("start embedded kafka on %s: %w", addr, ErrPortInUse)
	case err != nil:
		return fmt.Errorf("start embedded kafka: %w", err)
	}
	return l.Close()
}

// lockDir creates the folder and locks it for this process.
func lockDir(dir string) (*durable.LockedFile, error) {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, fmt.Errorf("create the embedded Kafka's data directory: %w", err)
	}
	f, err := durable.Lock(filepath.Join(dir, "LOCK"), 0o644)
	if errors.Is(err, durable.ErrLocked) {
		return nil, fmt.Errorf("%s: %w", dir, ErrLocked)
	}
	if err != nil {
		return nil, fmt.Errorf("lock the embedded Kafka's data directory %s: %w", dir, err)
	}
	return f, nil
}

// brokerLogger passes kfake's warnings on.
type brokerLogger struct{ logger hclog.Logger }

// Logf implements kfake.Logger.
func (l brokerLogger) Logf(level kfake.LogLevel, format string, args ...any) {
	switch level {
	case kfake.LogLevelError, kfake.LogLevelWarn:
		l.logger.Warn(fmt.Sprintf(format, args...))
	case kfake.LogLevelInfo:
		l.logger.Debug(fmt.Sprintf(format, args...))
	}
}
