package parts

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/objects"
	"github.com/watershed-db/watershed/internal/secure"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/log/kafka"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/region"
	"github.com/watershed-db/watershed/region/api/access"
	"github.com/watershed-db/watershed/region/base/config"
	"github.com/watershed-db/watershed/region/node/backup"
)

const (
	// checkWithin bounds the checks of a file, which run side by side.
	checkWithin = 15 * time.Second
	// connectWithin bounds the wait for a node that may not run yet.
	connectWithin = 3 * time.Second
)

// Outcome is what came of trying one thing that a file names.
type Outcome struct {
	What string
	Err  error
}

// Failed reports whether Err is more than a note.
func (o Outcome) Failed() bool { return o.Err != nil && !errors.As(o.Err, new(note)) }

// note is an error that need not be the file's fault, such as another node that does not run yet.
type note struct{ error }

type check struct {
	what string
	try  func(context.Context) error
}

type checks []check

func (cs *checks) add(what string, try func(context.Context) error) {
	*cs = append(*cs, check{what, try})
}

func (cs checks) run(ctx context.Context) []Outcome {
	ctx, cancel := context.WithTimeout(ctx, checkWithin)
	defer cancel()
	return lists.Concurrently(cs, func(c check) Outcome { return Outcome{c.what, c.try(ctx)} })
}

// CheckNode tries all that a node's file names. It leaves nothing behind, and the node may be running.
func CheckNode(ctx context.Context, c config.Config) []Outcome {
	var all checks
	all.add("data", func(context.Context) error { return region.TryData(c) })
	if path := region.UpgradePath(c); path != "" {
		all.add("upgrade", func(context.Context) error { return note{errors.New(path)} })
	}
	all.add("listen", func(context.Context) error {
		return tryListen(c.Listen.Raft, c.Listen.GRPC, c.Listen.HTTP, c.Listen.SQL)
	})
	guard, err := access.OfNode(c, nil)
	if c.TLS != nil {
		all.add("tls and access", func(context.Context) error { return err })
	}
	if err == nil {
		defer guard.Close()
		all.addNodes(c, guard.Identity())
		if !c.Witness() && len(c.Residency.Topics) > 0 {
			all.add("residency", func(ctx context.Context) error { return tryResidency(ctx, c, guard) })
		}
	}
	all.addProvider(c)
	if !c.Witness() {
		n := New(c, nil, hclog.NewNullLogger())
		defer n.Close()
		all.addParts(n)
	}
	return all.run(ctx)
}

func (cs *checks) addNodes(c config.Config, id *secure.Identity) {
	for _, n := range c.Known() {
		cs.add("node "+n.ID, func(ctx context.Context) error { return tryNode(ctx, id, c.Region, n.GRPC) })
	}
	for _, r := range c.Others() {
		for _, address := range r.GRPC {
			cs.add("region "+r.Name+" at "+address, func(ctx context.Context) error { return tryNode(ctx, id, r.Name, address) })
		}
	}
}

func (cs *checks) addProvider(c config.Config) {
	if c.Access != nil && c.Access.OIDC != nil {
		cs.add("access.oidc", func(ctx context.Context) error { return access.TryProvider(ctx, c) })
	}
}

func (cs *checks) addParts(n *Node) {
	c := *n.inForce.Load()
	cs.add(logName(c.Pulsar), func(ctx context.Context) error { return tryLogin(ctx, c.Kafka, c.Pulsar) })
	for i, r := range c.SchemaRegistries {
		cs.add(fmt.Sprintf("schema_registries[%d]", i), func(ctx context.Context) error { return tryRegistry(ctx, r) })
	}
	if c.Checkpoints.URL != "" {
		cs.add("checkpoints", func(ctx context.Context) error { return backup.TryStore(ctx, c) })
	}
	if c.Archive.URL != "" {
		cs.add("archive", func(ctx context.Context) error { return tryList(ctx, c.Archive.URL) })
	}
	for _, kind := range sinks.Kinds {
		for _, t := range c.Targets[kind.Name] {
			opener := n.sinks[kind.Name].(emit.Pinger)
			cs.add("targets."+kind.Name+" "+t.Name, func(ctx context.Context) error { return opener.Ping(ctx, t.Name) })
		}
	}
	for i, p := range *n.processors.listed.Load() {
		cs.add(fmt.Sprintf("processors[%d]", i), func(ctx context.Context) error {
			_, err := p.Describe(ctx)
			return err
		})
	}
	if c.Traces.Endpoint != "" {
		cs.add("traces", func(ctx context.Context) error { return tryCollector(ctx, c.Traces.Endpoint) })
	}
}

// CheckMirror tries what a mirror's file names. Another region's cluster may be away: that is what a mirror is for.
func CheckMirror(ctx context.Context, c config.Mirror) []Outcome {
	var all checks
	all.add("http", func(context.Context) error { return tryListen(c.HTTP) })
	if c.TLS != nil {
		all.add("tls and access", func(context.Context) error {
			guard, err := access.Open(access.Options{Self: secure.Name{Deployment: c.Deployment}, TLS: c.TLS, Access: c.Access})
			if err == nil {
				guard.Close()
			}
			return err
		})
	}
	all.add(logName(c.Pulsar), func(ctx context.Context) error { return tryLogin(ctx, c.Kafka, c.Pulsar) })
	other := func(name string, k config.Kafka, p *config.Pulsar) {
		all.add(logName(p)+" of "+name, func(ctx context.Context) error {
			err := tryLogin(ctx, k, p)
			if err != nil && ctx.Err() != nil && !errors.Is(err, kafka.ErrRefused) {
				return note{err}
			}
			return err
		})
	}
	for _, o := range c.Origins {
		other(o.Region, o.Kafka, o.Pulsar)
	}
	for _, r := range c.Relays {
		other(r.Region, r.Kafka, r.Pulsar)
	}
	for i, a := range c.Archives {
		all.add(fmt.Sprintf("archives[%d]", i), func(ctx context.Context) error { return tryList(ctx, a.URL) })
	}
	return all.run(ctx)
}

func logName(p *config.Pulsar) string {
	if p != nil {
		return "pulsar"
	}
	return "kafka"
}

func tryLogin(ctx context.Context, k config.Kafka, p *config.Pulsar) error {
	c := cluster{config: k, pulsar: p, logger: hclog.NewNullLogger()}
	client, err := c.dial(ctx)
	if err == nil {
		client.Close()
	}
	return err
}

// tryListen fails for an address that is not this machine's. It takes other ports, since a node may be about to start.
func tryListen(addresses ...string) error {
	for _, address := range addresses {
		host, _, _ := net.SplitHostPort(address)
		if host == "" {
			continue
		}
		l, err := net.Listen("tcp", net.JoinHostPort(host, "0"))
		if errors.Is(err, syscall.EADDRNOTAVAIL) {
			return fmt.Errorf("%s is not an address of this machine: correct it in the configuration file, or set `listen` there to the addresses that the node should bind to", host)
		} else if err != nil {
			return err
		}
		_ = l.Close() // nobody has connected
	}
	return nil
}

// tryNode fails if a node runs at an address, and one of the two refuses the other's certificate.
func tryNode(ctx context.Context, id *secure.Identity, region, address string) error {
	conn, err := (&net.Dialer{Timeout: connectWithin}).DialContext(ctx, "tcp", address)
	if err == nil {
		conn, err = id.Dial(ctx, conn, region)
	}
	if errors.As(err, new(secure.Refusal)) {
		return err
	} else if err != nil {
		return note{fmt.Errorf("the node does not respond: %w", err)}
	}
	_ = conn.Close() // it has answered
	return nil
}

func tryRegistry(ctx context.Context, r config.SchemaRegistry) error {
	r.Regions = nil
	catalogs, err := NewCatalogs([]config.SchemaRegistry{r}, "")
	if err != nil {
		return err
	}
	defer catalogs.Close()
	return catalogs[""].Ping(ctx)
}

// tryList lists a folder, or a place in a bucket.
func tryList(ctx context.Context, place string) error {
	if filepath.IsAbs(place) {
		_, err := os.ReadDir(place)
		return err
	}
	at, err := objects.ParseLocation(place)
	if err != nil {
		return err
	}
	store, err := objects.Open(ctx, objects.Options{Location: at})
	if err != nil {
		return err
	}
	defer store.Close()
	return store.List(ctx, "", func(objects.Info) bool { return false })
}

// tryCollector takes any answer. Without one only traces are lost.
func tryCollector(ctx context.Context, endpoint string) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodHead, endpoint, nil)
	if err != nil {
		return err
	}
	request.Close = true
	answer, err := http.DefaultClient.Do(request)
	if err != nil {
		return note{err}
	}
	return answer.Body.Close()
}
