package provider

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"

	"github.com/watershed-db/watershed/log"
)

const defaultSession = 8 * time.Hour

// Attempt is one sign-in by an authorization code. Only the browser keeps it, so any node can finish it.
type Attempt struct {
	Return string // the console's address to which the provider leads back
	State  string // random; also the nonce
	Secret string // random; the verifier of PKCE
}

func (p *Provider) clientSecret() (string, error) {
	if p.config.Console.ClientSecret == "" {
		return "", nil
	}
	secret, err := log.Secret(p.config.Console.ClientSecret).Resolve()
	if err != nil {
		return "", fmt.Errorf("console.client_secret: %w", err)
	}
	return secret, nil
}

// client fails while the provider is down, so that no browser is sent there.
func (p *Provider) client(ctx context.Context, a Attempt) (*oauth2.Config, *oidc.Provider, error) {
	p.Refresh(ctx)
	p.mu.Lock()
	endpoints := p.endpoints
	p.mu.Unlock()
	if endpoints == nil || p.Trouble() != nil {
		return nil, nil, errors.New("the OIDC provider does not respond: try again later, or sign in with a token from `watershed token new`")
	}
	secret, err := p.clientSecret()
	return &oauth2.Config{
		ClientID: p.config.Console.ClientID, ClientSecret: secret, Endpoint: endpoints.Endpoint(), RedirectURL: a.Return,
		Scopes: append([]string{oidc.ScopeOpenID}, p.config.Console.Scopes...),
	}, endpoints, err
}

// Begin returns the provider's page for an attempt.
func (p *Provider) Begin(ctx context.Context, a Attempt) (string, error) {
	client, _, err := p.client(ctx, a)
	if err != nil {
		return "", err
	}
	return client.AuthCodeURL(a.State, oidc.Nonce(a.State), oauth2.S256ChallengeOption(a.Secret)), nil
}

// Finish redeems the code of an attempt. The user lasts as long as a session.
func (p *Provider) Finish(ctx context.Context, a Attempt, code string) (User, error) {
	client, endpoints, err := p.client(ctx, a)
	if err != nil {
		return User{}, err
	}
	ctx = oidc.ClientContext(ctx, p.web)
	tokens, err := client.Exchange(ctx, code, oauth2.VerifierOption(a.Secret))
	if err != nil {
		return User{}, fmt.Errorf("the OIDC provider did not accept the authorization code: %.200v", err)
	}
	id, _ := tokens.Extra("id_token").(string)
	checked, said, err := p.check(p.keys.Load(), id, client.ClientID)
	if err != nil {
		return User{}, err
	}
	if checked.Nonce != a.State {
		return User{}, errors.New("the ID token's nonce does not match this sign-in: sign in again")
	}
	u, err := p.describe(said, func() (claims, error) { return userInfo(ctx, endpoints, tokens, checked.Subject) })
	if err == nil {
		p.addAccessToken(&u, tokens.AccessToken)
	}
	return u, err
}

// describe returns the user of an ID token. It calls ask if that lacks something, and does without an answer if the name is known:
// Entra ID's UserInfo refuses every token for an API.
func (p *Provider) describe(said claims, ask func() (claims, error)) (User, error) {
	until := p.now().Add(cmp.Or(p.config.Console.Session.D(), defaultSession))
	named := p.nameClaim(said) == p.nameClaims()[0] && !p.lacksVerification(said)
	grouped := said.at(p.groupsClaim()) != nil
	if named && grouped && said["email"] != nil {
		return p.userOf(said, until)
	}
	more, failure := ask()
	if failure != nil && !named {
		return User{}, fmt.Errorf("the OIDC provider's UserInfo request failed: %.200v", failure)
	}
	u, err := p.userOf(said.with(more), until)
	if failure != nil && !grouped && u.NoGroups == "" {
		u.NoGroups = fmt.Sprintf("the ID token has no claim %s, and the provider's UserInfo has failed: %.100q", p.groupsClaim(), failure.Error())
	}
	return u, err
}

// addAccessToken makes a session's user the same as that of the access token which came with it. Okta, for one, has the login in the
// sub of an access token, and an id in that of an ID token. Many access tokens are opaque, and add nothing.
func (p *Provider) addAccessToken(u *User, token string) {
	var said claims
	if signed, err := p.keys.Load().open(token); err != nil || json.Unmarshal(signed, &said) != nil {
		return
	}
	p.addAliases(u, said)
	if bearer, err := p.ofBearer(token); err == nil && bearer.Name != u.Name {
		u.Name, u.SignInName = bearer.Name, u.Name
	}
}

// with adds the claims that c lacks. What is said of one address verifies no other.
func (c claims) with(more claims) claims {
	all := claims{}
	maps.Copy(all, more)
	if own, ok := c["email"].(string); ok && more["email"] != own {
		delete(all, "email_verified")
	}
	maps.Copy(all, c)
	return all
}

// userInfo returns the claims that many providers leave out of an ID token.
func userInfo(ctx context.Context, endpoints *oidc.Provider, tokens *oauth2.Token, subject string) (said claims, _ error) {
	if endpoints.UserInfoEndpoint() == "" {
		return nil, nil
	}
	info, err := endpoints.UserInfo(ctx, oauth2.StaticTokenSource(tokens))
	if err != nil {
		return nil, err
	}
	if subject == "" || info.Subject != subject {
		return nil, errors.New("the OIDC provider's UserInfo response is about a different subject (`sub`) than the token, so it can't be trusted: check the provider's configuration")
	}
	err = info.Claims(&said)
	return said, err
}
