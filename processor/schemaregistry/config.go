package schemaregistry

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"github.com/watershed-db/watershed/internal/schema"
	"github.com/watershed-db/watershed/internal/secure"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/log/oauth"
)

// answerWithin bounds one request.
const answerWithin = 10 * time.Second

// Config says how a schema registry is reached. Secrets are read for each request, and the TLS files for each connection.
type Config struct {
	URL      string
	User     string
	Password log.Secret
	Token    log.Secret
	Client   *oauth.Client // in place of Token
	// LogicalCluster and IdentityPool are what Confluent Cloud needs beside a token.
	LogicalCluster, IdentityPool string
	TLS                          *secure.Dialer // nil: the system's authorities, where the URL is https
	// InvalidIDs lists ids that, according to the operator, no schema has or ever will have. Records that name one are
	// invalid.
	InvalidIDs []int32
}

// Validate checks what can be checked without the registry. Its error holds no secret.
func (c Config) Validate() error {
	u, err := url.Parse(c.URL)
	switch {
	case err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" || u.RawQuery != "":
		return errors.New("the address of the schema registry does not have the form http://HOST:PORT or https://HOST:PORT/PATH")
	case u.User != nil:
		return errors.New("the address of the schema registry contains a user: give user and password as separate settings")
	case c.Token != "" && (c.User != "" || c.Password != ""):
		return errors.New("the schema registry has both a token and a user or password: configure only one of them")
	case c.Client != nil && (c.Token != "" || c.User != ""):
		return errors.New("the schema registry has both an OAuth client and a token or user: configure only one of them")
	case c.TLS != nil && u.Scheme != "https":
		return errors.New("the schema registry has TLS settings, but its address is not https")
	case c.Password != "" && c.User == "":
		return errors.New("the schema registry has a password and no user")
	}
	if err := c.Password.Validate(); c.User != "" && err != nil {
		return fmt.Errorf("the password of the schema registry: %w", err)
	}
	if err := c.Token.Validate(); c.Token != "" && err != nil {
		return fmt.Errorf("the token of the schema registry: %w", err)
	}
	return nil
}

// login adds the credentials to a request. tokens is the source of Client, or nil.
func (c Config) login(r *http.Request, tokens *oauth.Source) error {
	if c.LogicalCluster != "" {
		r.Header.Set("Target-Sr-Cluster", c.LogicalCluster)
	}
	if c.IdentityPool != "" {
		r.Header.Set("Confluent-Identity-Pool-Id", c.IdentityPool)
	}
	switch {
	case tokens != nil:
		token, err := tokens.Token(r.Context())
		r.Header.Set("Authorization", "Bearer "+token)
		return err
	case c.Token != "":
		token, err := c.Token.Resolve()
		r.Header.Set("Authorization", "Bearer "+token)
		return err
	case c.User != "":
		password, err := c.Password.Resolve()
		r.SetBasicAuth(c.User, password)
		return err
	}
	return nil
}

func (c Config) client() *http.Client {
	t := &http.Transport{IdleConnTimeout: time.Minute, TLSClientConfig: &tls.Config{MinVersion: tls.VersionTLS12}}
	if c.TLS != nil {
		t.DialTLSContext = c.TLS.Dial
	}
	return &http.Client{Transport: sizeLimiter{t}, Timeout: answerWithin,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }} // secrets go to the configured address alone
}

// sizeLimiter cuts off answers that are too long: the registry's client reads them whole.
type sizeLimiter struct{ *http.Transport }

// RoundTrip implements http.RoundTripper.
func (b sizeLimiter) RoundTrip(r *http.Request) (*http.Response, error) {
	answer, err := b.Transport.RoundTrip(r)
	if err == nil {
		answer.Body = http.MaxBytesReader(nil, answer.Body, 2*schema.MaxBytes)
	}
	return answer, err
}
