package access

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/region/api/access/internal/provider"
	"github.com/watershed-db/watershed/region/base/config"
)

// newProvider returns nil if the options name none.
func newProvider(o Options) (*provider.Provider, error) {
	if o.Access == nil || o.Access.OIDC == nil {
		return nil, nil
	}
	p, err := provider.New(provider.Options{OIDC: *o.Access.OIDC, Deployment: o.Self.Deployment, NodeKey: o.TLS.Key, Now: o.Now})
	if err != nil {
		return nil, fmt.Errorf("access.oidc: %w", err)
	}
	return p, nil
}

// TryProvider returns why a node could not use the OIDC provider that its configuration may name.
func TryProvider(ctx context.Context, c config.Config) error {
	p, err := newProvider(Options{TLS: c.TLS, Access: c.Access, Now: time.Now})
	if p == nil {
		return err
	}
	return p.Fetch(ctx)
}

// ProviderTrouble returns why the OIDC provider gives no keys, or nil.
func (g *Guard) ProviderTrouble() error {
	if g.provider == nil {
		return nil
	}
	return g.provider.Trouble()
}

func (g *Guard) warnOfProvider(err error) {
	if g.refusals.Due("provider") {
		g.o.Logger.Warn("the keys that are known stay in force", "error", err)
	}
}

// byProvider returns the caller behind a token of the provider, or a session.
func (g *Guard) byProvider(token string) (caller, error) {
	u, err := g.provider.Verify(token)
	if err != nil {
		return caller{}, err
	}
	g.seen.add(u, provider.IsSession(token))
	if err := g.refusalOf(u); err != nil {
		return caller{}, err
	}
	return g.withTeams(caller{name: u.Name, until: u.Until, noGroups: u.NoGroups}, func(t *config.Team) bool {
		return slices.ContainsFunc(t.Users, u.Is) || slices.ContainsFunc(t.Groups, func(group string) bool { return slices.Contains(u.Groups, group) })
	}), nil
}

// SignsIn reports whether people can sign in to the console at a provider.
func (g *Guard) SignsIn() bool { return g.provider != nil && g.o.Access.OIDC.Console != nil }

// BeginSignIn returns the provider's page, which leads back to an address with the state and a code. Only the browser knows the secret.
func (g *Guard) BeginSignIn(ctx context.Context, back, state, secret string) (string, error) {
	return g.provider.Begin(ctx, provider.Attempt{Return: back, State: state, Secret: secret})
}

// FinishSignIn redeems that code for the token of a session. A session has room only for the groups that teams name.
func (g *Guard) FinishSignIn(ctx context.Context, back, state, secret, code string) (string, error) {
	u, err := g.provider.Finish(ctx, provider.Attempt{Return: back, State: state, Secret: secret}, code)
	if err != nil {
		return "", err
	}
	u.Groups = lists.Filter(u.Groups, func(group string) bool {
		return slices.ContainsFunc(g.inForce().teams, func(t *config.Team) bool { return slices.Contains(t.Groups, group) })
	})
	g.o.Logger.Info("a user has signed in", "who", u.Name, "groups", u.Groups)
	return g.provider.Session(u)
}
