// Package provider is a node's side of an OIDC provider: it checks bearer tokens, and signs people in.
//
// Checking a token asks nobody. The provider's keys are fetched beside the calls, and stay in force while it is down.
package provider

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"github.com/go-jose/go-jose/v4"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/secure"
	"github.com/watershed-db/watershed/region/base/config"
)

const (
	// refreshEvery is how long a key that the provider has withdrawn may still count, and retryEvery replaces it after a failure.
	refreshEvery = time.Minute
	retryEvery   = 5 * time.Second
	// fetchPause lies between two fetches, so that strangers can't flood the provider through a node.
	fetchPause = 500 * time.Millisecond
	// keysWithin is how long a caller waits for a fetch.
	keysWithin = 3 * time.Second
)

// Provider is safe for concurrent use.
type Provider struct {
	config     config.OIDC
	now        func() time.Time
	web        *http.Client
	sessionKey []byte // nil without sign-in
	keys       atomic.Pointer[keys]
	wanted     chan struct{}

	mu        sync.Mutex
	endpoints *oidc.Provider // nil until it has answered
	trouble   error          // of the last fetch
	next      chan struct{}  // closed when the next fetch to begin has ended
}

// Options configures a Provider.
type Options struct {
	config.OIDC
	Deployment string
	NodeKey    string // the file of the node's private key
	Now        func() time.Time
}

// New returns a Provider that has no keys yet. It fails if a file or a secret can't be read.
func New(o Options) (*Provider, error) {
	dialer := &secure.Dialer{CA: o.CA}
	if err := dialer.Check(); err != nil {
		return nil, err
	}
	p := &Provider{config: o.OIDC, now: o.Now, web: dialer.WebClient(), wanted: make(chan struct{}, 1), next: make(chan struct{})}
	p.keys.Store(&keys{})
	if o.Console == nil {
		return p, nil
	}
	_, err := p.clientSecret()
	if err == nil {
		p.sessionKey, err = sessionKey(o)
	}
	return p, err
}

// Run keeps the keys fresh until ctx ends, and reports each fetch that fails.
func (p *Provider) Run(ctx context.Context, failed func(error)) {
	for {
		pause := refreshEvery
		if err := p.Fetch(ctx); err != nil && ctx.Err() == nil {
			failed(err)
			pause = retryEvery
		}
		clock.Sleep(ctx, fetchPause)
		select {
		case <-ctx.Done():
			return
		case <-p.wanted:
		case <-time.After(pause):
		}
	}
}

// Refresh has Run fetch the keys, and waits a moment for that.
func (p *Provider) Refresh(ctx context.Context) {
	p.mu.Lock()
	next := p.next
	p.mu.Unlock()
	clock.Wake(p.wanted)
	select {
	case <-next:
	case <-ctx.Done():
	case <-time.After(keysWithin):
	}
}

// Trouble returns why the last fetch has failed, or nil.
func (p *Provider) Trouble() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.trouble
}

// Fetch asks the provider for its endpoints and keys. If that fails, the earlier ones stay.
func (p *Provider) Fetch(ctx context.Context) error {
	p.mu.Lock()
	defer close(p.next)
	p.next = make(chan struct{})
	p.mu.Unlock()

	endpoints, err := oidc.NewProvider(oidc.ClientContext(ctx, p.web), p.config.Issuer)
	if err == nil {
		err = p.fetchKeys(ctx, endpoints)
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	if err != nil {
		p.trouble = fmt.Errorf("can't fetch the signing keys of the OIDC provider %s: %.300v. Any keys fetched earlier stay in use. If this persists, check the provider and `access.oidc.issuer`", p.config.Issuer, err)
		return p.trouble
	}
	p.trouble = nil
	p.endpoints = endpoints
	return nil
}

func (p *Provider) fetchKeys(ctx context.Context, endpoints *oidc.Provider) error {
	var described struct {
		Keys string `json:"jwks_uri"`
	}
	if err := endpoints.Claims(&described); err != nil {
		return err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, described.Keys, nil)
	if err != nil {
		return err
	}
	answer, err := p.web.Do(request)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	var set KeySet
	if answer.StatusCode != http.StatusOK || json.NewDecoder(answer.Body).Decode(&set) != nil {
		return fmt.Errorf("the OIDC provider's JWKS endpoint %s returned no usable set of signing keys (HTTP status %s)", described.Keys, answer.Status)
	}
	set.Issuer = p.config.Issuer
	return p.UseKeys(set)
}

// KeySet is a provider's public keys, as it has published them.
type KeySet struct {
	Issuer string            `json:"issuer"`
	Keys   []json.RawMessage `json:"keys"`
}

// Keys returns the keys in force.
func (p *Provider) Keys() KeySet { return p.keys.Load().published }

// UseKeys puts keys in force. It skips those of kinds that it does not know.
func (p *Provider) UseKeys(set KeySet) error {
	fresh := &keys{published: set}
	for _, text := range set.Keys {
		var key jose.JSONWebKey
		if key.UnmarshalJSON(text) == nil && key.IsPublic() && slices.Contains([]string{"", "sig"}, key.Use) {
			fresh.usable = append(fresh.usable, key)
		}
	}
	if set.Issuer != p.config.Issuer || len(fresh.usable) == 0 {
		return fmt.Errorf("the OIDC key set is ignored: it must come from the issuer %s (`access.oidc.issuer`) and contain a public signing key, but it comes from %.200q and has %d such keys", p.config.Issuer, set.Issuer, len(fresh.usable))
	}
	p.keys.Store(fresh)
	return nil
}
