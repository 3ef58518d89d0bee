package access

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"google.golang.org/grpc"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/secure"
	"github.com/watershed-db/watershed/region/api/access/internal/provider"
	"github.com/watershed-db/watershed/region/base/config"
)

// lookEvery is how often the files are read, and how often open connections and streams are checked again.
const lookEvery = 500 * time.Millisecond

// Options says which process a Guard belongs to.
type Options struct {
	Self   secure.Name      // what the local certificate must say; the deployment is needed
	TLS    *config.Security // may be nil
	Access *config.Access   // may be nil
	Memory string           // the file for what it has learned from other nodes and the provider
	Logger hclog.Logger     // default: none
	Now    func() time.Time // default: the machine's clock
}

// Guard decides who may do what in one process. Without TLS it lets everybody do everything. It is safe for concurrent use.
type Guard struct {
	o        Options
	id       *secure.Identity        // nil without TLS
	tokens   *secure.Watched[tokens] // nil without a file
	provider *provider.Provider      // nil without one
	heard    atomic.Pointer[heard]
	stored   []byte // in Options.Memory
	seen     sightings
	told     map[match]bool // what Hear has reported
	counts   counts
	refusals clock.LogLimiter
	plain    clock.LogLimiter
	files    clock.LogLimiter
	close    func()

	mu      sync.Mutex
	streams map[*stream]struct{} // of people and programs
}

// OfNode opens the Guard of a node.
func OfNode(c config.Config, logger hclog.Logger) (*Guard, error) {
	self := secure.Name{Deployment: c.Deployment, Region: c.Region, Role: secure.Node, Name: c.Node}
	return Open(Options{Self: self, TLS: c.TLS, Access: c.Access, Memory: filepath.Join(c.Data, "access.json"), Logger: logger})
}

// Open reads the files, and watches them until Close.
func Open(o Options) (g *Guard, err error) {
	o.Logger = cmp.Or(o.Logger, hclog.NewNullLogger())
	if o.Now == nil {
		o.Now = time.Now
	}
	g = &Guard{o: o, counts: newCounts(), close: func() {}, streams: map[*stream]struct{}{}}
	g.refusals.Every, g.plain.Every, g.files.Every = time.Minute, time.Hour, time.Hour
	g.heard.Store(g.newHeard(memory{}))
	if o.TLS == nil || !o.TLS.Mode.TakesTLS() {
		return g, nil
	}
	var rules []secure.Rule
	if a := o.Access; a != nil {
		for _, n := range a.Names {
			rules = append(rules, secure.Rule{URI: n.Name, Role: n.Role, Region: n.Region})
		}
		if a.Tokens != "" {
			g.tokens, err = watchTokens(a.Tokens)
			if err != nil {
				return nil, fmt.Errorf("access.tokens: %w", err)
			}
		}
	}
	g.id, err = secure.Load(secure.Options{
		Mode: o.TLS.Mode, CA: o.TLS.CA, Cert: o.TLS.Cert, Key: o.TLS.Key, Self: o.Self, Rules: rules, Revoked: g.revoked,
		Refused: func(port string) { g.counts.refused.WithLabelValues(port, badConnection).Inc() },
		Logger:  o.Logger.Named("tls"), Now: o.Now,
	})
	if err != nil {
		return nil, err
	}
	g.provider, err = newProvider(o)
	if err != nil {
		return nil, err
	}
	if err := g.recall(); err != nil {
		return nil, err
	}
	g.matchUsers(g.heard.Load()) // so that a restart does not report the old entries again
	ctx, cancel := context.WithCancel(context.Background())
	var following sync.WaitGroup
	following.Go(func() { g.follow(ctx) })
	if g.provider != nil {
		following.Go(func() { g.provider.Run(ctx, g.warnOfProvider) })
	}
	g.close = func() {
		cancel()
		following.Wait()
	}
	return g, nil
}

// Close stops watching the files. It may be called twice.
func (g *Guard) Close() { g.close() }

func (g *Guard) follow(ctx context.Context) {
	for clock.Sleep(ctx, clock.Next(lookEvery)) {
		g.id.Look(g.lookAtTokens())
		g.judgeStreams()
		if g.Mode().TakesPlain() && g.files.Due("mode") {
			g.o.Logger.Warn("callers in plain text may do everything until tls.mode is require", "mode", g.Mode())
		}
	}
}

func (g *Guard) lookAtTokens() (changed bool) {
	if g.tokens == nil {
		return false
	}
	changed, err := g.tokens.Look()
	if err != nil && g.files.Due(err.Error()) {
		g.o.Logger.Error("the new file of tokens can't be used; the old one stays in force", "error", err)
	}
	if t := g.tokens.Get(); changed {
		g.o.Logger.Info("a new file of tokens is in force", "tokens", len(t.bySum), "teams", len(t.teams), "refused", len(t.refused))
	}
	return changed
}

// Mode returns the mode that the configuration names.
func (g *Guard) Mode() secure.Mode {
	if g.o.TLS == nil {
		return secure.Unset
	}
	return g.o.TLS.Mode
}

// DialOptions returns the options that a gRPC connection to a node of a region needs. They must come after all others.
func (g *Guard) DialOptions(region string) []grpc.DialOption { return g.id.DialOptions(region, nil) }

// Identity returns the process's end of TLS connections, nil without TLS.
func (g *Guard) Identity() *secure.Identity { return g.id }
