// Package oauth gets the tokens with which a client logs in to Kafka or to a schema registry.
package oauth

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"sync"
	"time"

	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"
	"golang.org/x/sync/singleflight"

	"github.com/watershed-db/watershed/internal/secure"
	"github.com/watershed-db/watershed/log"
)

const (
	// tokenPause follows a failed request for a token: a node has hundreds of connections that may all want one.
	tokenPause = time.Second
	// renewWithin is how long a login waits for a new token while the old one is still good.
	renewWithin = time.Second
	// unsaidLife is assumed of a token whose provider does not say when it ends.
	unsaidLife = time.Minute
)

// Client gets tokens by the grant of client credentials.
type Client struct {
	TokenURL   string            `yaml:"token_url"`
	ID         string            `yaml:"id"`
	Secret     log.Secret        `yaml:"secret"`
	Scopes     []string          `yaml:"scopes,omitempty"`
	Parameters map[string]string `yaml:"parameters,omitempty"`
	CA         string            `yaml:"ca,omitempty"` // default: the system's authorities
}

// Source shares a token among connections. It renews it after half of its life, so the other half bridges an outage of the provider.
type Source struct {
	client *Client
	web    *http.Client
	now    func() time.Time
	asking singleflight.Group

	mu          sync.Mutex
	token       string
	renew, ends time.Time
	failure     error // of the last request
}

// Source fails if the secret or the authorities can't be read. It does not ask the provider, whose outage must not stop a node.
func (c *Client) Source() (*Source, error) {
	dialer := &secure.Dialer{CA: c.CA}
	_, err := c.Secret.Resolve()
	if err = errors.Join(err, dialer.Check()); err != nil {
		return nil, fmt.Errorf("OAuth client: %w", err)
	}
	return &Source{client: c, web: dialer.WebClient(), now: time.Now}, nil
}

// Token returns a token that has not ended. It is safe for concurrent use.
func (s *Source) Token(ctx context.Context) (string, error) {
	var impatient <-chan time.Time
	if _, err := s.held(); err == nil {
		impatient = time.After(renewWithin)
	}
	select {
	case <-s.asking.DoChan("", s.renewIfDue):
	case <-impatient:
	case <-ctx.Done():
	}
	return s.held()
}

// held returns the token, unless it has ended.
func (s *Source) held() (string, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.now().Before(s.ends):
		return s.token, nil
	case s.failure != nil:
		return "", s.failure
	}
	return "", fmt.Errorf("OAuth client: the token endpoint %s has not issued a token yet; if this persists, check that the endpoint is reachable", s.client.TokenURL)
}

// renewIfDue never runs twice at once, and alone uses renew.
func (s *Source) renewIfDue() (any, error) {
	asked := s.now()
	if asked.Before(s.renew) {
		return nil, nil
	}
	token, err := s.request()
	s.mu.Lock()
	defer s.mu.Unlock()
	if err != nil {
		s.failure = s.describe(err)
		s.renew = s.now().Add(tokenPause)
		return nil, nil
	}
	life := unsaidLife
	if !token.Expiry.IsZero() {
		life = time.Until(token.Expiry)
	}
	s.token = token.AccessToken
	s.failure = nil
	s.renew = asked.Add(life / 2)
	s.ends = asked.Add(life)
	return nil, nil
}

func (s *Source) request() (*oauth2.Token, error) {
	secret, err := s.client.Secret.Resolve()
	if err != nil {
		return nil, err
	}
	c := clientcredentials.Config{ClientID: s.client.ID, ClientSecret: secret, TokenURL: s.client.TokenURL, Scopes: s.client.Scopes, EndpointParams: url.Values{}}
	for name, value := range s.client.Parameters {
		c.EndpointParams.Set(name, value)
	}
	return c.Token(context.WithValue(context.Background(), oauth2.HTTPClient, s.web))
}

// ErrRefused says that the provider rejects the client's id, secret or scopes.
var ErrRefused = errors.New("the token endpoint rejects the credentials or scopes")

// describe leaves out the body of the provider's answer, which may repeat the request.
func (s *Source) describe(err error) error {
	answer, answered := errors.AsType[*oauth2.RetrieveError](err)
	switch {
	case !answered:
		return fmt.Errorf("OAuth client: the token request failed: %v", err)
	case answer.Response.StatusCode == http.StatusBadRequest || answer.Response.StatusCode == http.StatusUnauthorized:
		return fmt.Errorf("OAuth client: %s: %w of client %s: %.64q", s.client.TokenURL, ErrRefused, s.client.ID, answer.ErrorCode)
	}
	return fmt.Errorf("OAuth client: the token request failed: %s responded with %s", s.client.TokenURL, answer.Response.Status)
}
