package valkey

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"time"

	"github.com/valkey-io/valkey-go"

	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/log"
)

// secrets are the values of a target's settings.
type secrets struct{ url, ca, certificate, key, sentinelUser, sentinelPassword string }

// server says how to reach a target.
type server struct {
	secrets
	options valkey.ClientOption
}

// sentinelEvery is how often sentinels are asked for the primary, in case their announcement was missed.
const sentinelEvery = 5 * time.Second

// readServer resolves a target's secrets. Its errors never quote one.
func readServer(t sinks.Target) (_ *server, err error) {
	s := new(server)
	settings := map[string]*string{
		"url": &s.url, "ca": &s.ca, "certificate": &s.certificate, "key": &s.key,
		"sentinel_user": &s.sentinelUser, "sentinel_password": &s.sentinelPassword,
	}
	for name, value := range settings {
		if t[name] == "" && name != "url" {
			continue
		}
		if *value, err = log.Secret(t[name]).Resolve(); err != nil {
			return nil, fmt.Errorf("its %s: %w", name, err)
		}
	}
	s.options, err = parseURL(s.url)
	if err != nil {
		return nil, fmt.Errorf("%s %w", log.Secret(t["url"]), err)
	}
	if err := s.secure(); err != nil {
		return nil, err
	}
	o := &s.options
	o.Sentinel.Username = s.sentinelUser
	o.Sentinel.Password, o.Sentinel.TLSConfig, o.Sentinel.TopologyRefreshInterval = s.sentinelPassword, o.TLSConfig, sentinelEvery
	o.Sentinel.Dialer.Timeout = valkey.DefaultDialTimeout
	o.ClientName, o.ConnWriteTimeout = "watershed", stepTimeout
	o.ForceSingleClient, o.PipelineMultiplex = true, -1 // one connection
	o.DisableCache, o.DisableRetry = true, true
	o.AlwaysPipelining = true // else a call with a deadline can't be cancelled
	return s, nil
}

// parseURL refuses what the library would overlook, or would take for localhost.
func parseURL(text string) (valkey.ClientOption, error) {
	o, err := valkey.ParseURL(text)
	u, _ := url.Parse(text)
	if err != nil || u.Hostname() == "" && u.Scheme != "unix" {
		return o, errors.New("does not have the form valkey://USER:PASSWORD@HOST:PORT/DATABASE, or valkeys:// for TLS; redis:// and rediss:// mean the same")
	}
	query, err := url.ParseQuery(u.RawQuery)
	for name := range query {
		if !slices.Contains([]string{"master_set", "addr", "db"}, name) {
			err = errors.ErrUnsupported
		}
	}
	if err != nil || u.Fragment != "" {
		return o, errors.New("has URL parameters other than master_set, addr and db; in a password, write ? as %3F and # as %23")
	}
	if len(o.InitAddress) > 1 && o.Sentinel.MasterSet == "" {
		return o, errors.New("has several addresses but no master_set parameter: give one Valkey address, or add `master_set` to the URL if the addresses are those of Sentinels")
	}
	return o, nil
}

// secure applies the settings for TLS.
func (s *server) secure() error {
	c := s.options.TLSConfig
	if c == nil {
		if s.ca+s.certificate+s.key != "" {
			return errors.New("the Valkey target has TLS settings, but its URL does not begin with valkeys:// or rediss://")
		}
		return nil
	}
	c.ServerName = "" // each address has its own, where sentinels name the primary
	if s.ca != "" {
		c.RootCAs = x509.NewCertPool()
		if !c.RootCAs.AppendCertsFromPEM([]byte(s.ca)) {
			return errors.New("the Valkey target's ca contains no PEM certificate")
		}
	}
	if s.certificate+s.key != "" {
		pair, err := tls.X509KeyPair([]byte(s.certificate), []byte(s.key))
		if err != nil {
			return fmt.Errorf("load the Valkey target's TLS certificate and key: %w", err)
		}
		c.Certificates = []tls.Certificate{pair}
	}
	return nil
}
