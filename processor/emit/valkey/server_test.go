package valkey

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/jepsen/port"
	"github.com/watershed-db/watershed/jepsen/valkey"
	"github.com/watershed-db/watershed/processor/emit/emittest"
)

// selfSigned returns the names of secrets with a certificate for the loopback address, and its key.
func selfSigned(t *testing.T) (certificate, key string) {
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(t, err)
	c := &x509.Certificate{NotAfter: time.Now().Add(time.Hour), IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}, IsCA: true, BasicConstraintsValid: true}
	c.Subject.CommonName = rand.Text()
	signed, err := x509.CreateCertificate(rand.Reader, c, c, private.Public(), private)
	must(t, err)
	encoded, err := x509.MarshalPKCS8PrivateKey(private)
	must(t, err)
	return secret(t, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: signed}))),
		secret(t, string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: encoded})))
}

func TestBothSidesOfTLSAreVerified(t *testing.T) {
	theirs, theirKey := selfSigned(t)
	mine, myKey := selfSigned(t)
	number, path := port.For(t), func(secret string) string { return strings.TrimPrefix(secret, "file:") }
	s := valkey.Serve(t, fmt.Sprint("tls-port ", number), "tls-cert-file "+path(theirs), "tls-key-file "+path(theirKey), "tls-ca-cert-file "+path(mine))
	url := secret(t, "valkeys://:"+valkey.Password+"@"+port.Address(number))
	try := func(target sinks.Target) error {
		return emittest.Send(t, New(sinks.Targets{"cache": target}), specOf(t, minutes, ""), "1", row(0, "x", 1))
	}
	wantError(t, try(sinks.Target{"url": url, "certificate": mine, "key": myKey}), "unknown authority")
	wantError(t, try(sinks.Target{"url": url, "ca": theirs}), "")
	want(t, s, "")
	must(t, try(sinks.Target{"url": url, "ca": theirs, "certificate": mine, "key": myKey}))
	want(t, s, "p:x=1")
}

func TestANewPasswordNeedsNoRestart(t *testing.T) {
	s := valkey.Serve(t)
	name := secret(t, "redis://:hush@"+s.Addr())
	opener, spec := New(sinks.Targets{"cache": {"url": name}}), specOf(t, minutes, "")
	wantError(t, emittest.Send(t, opener, spec, "1"), "correct the secret")
	must(t, os.WriteFile(strings.TrimPrefix(name, "file:"), []byte(s.URL()+"/3\n"), 0o600))
	must(t, emittest.Send(t, opener, spec, "1", row(0, "x", 1)))
	if spaces := s.Do(t, "INFO", "keyspace"); !strings.Contains(spaces, "db3:keys=2") {
		t.Errorf("the rows are not in database 3: %s", spaces)
	}
}

// Check calls nobody.
func TestATargetThatCannotWorkIsNamedWithoutItsSecret(t *testing.T) {
	sink := specOf(t, minutes, "").Sinks[0]
	for url, words := range map[string]string{
		"hush":                               "does not have the form",
		"http://:hush@127.0.0.1":             "does not have the form",
		"redis://:hush@":                     "does not have the form",
		"redis://:hush%zz@127.0.0.1":         "does not have the form",
		"redis://127.0.0.1/hush":             "does not have the form",
		"rediss://127.0.0.1?hush=1":          "parameters other than",
		"redis://127.0.0.1?addr=127.0.0.1:1": "several addresses but no master_set",
	} {
		wantError(t, openerOf(t, url).Check(sink), words)
	}
	plain, secure, junk := secret(t, "redis://127.0.0.1"), secret(t, "rediss://127.0.0.1"), secret(t, "hush")
	for words, target := range map[string]sinks.Target{
		"does not begin with valkeys://":          {"url": plain, "ca": junk},
		"target's ca contains no PEM certificate": {"url": secure, "ca": junk},
		"TLS certificate and key":                 {"url": secure, "certificate": junk},
		"its key: environment variable":           {"url": secure, "key": "env:NOT_SET_AT_ALL"},
	} {
		wantError(t, New(sinks.Targets{"cache": target}).Check(sink), words)
	}
	wantError(t, New(sinks.Targets{}).Check(sink), "no targets.valkey")
}

func TestSentinelsMayWantAUser(t *testing.T) {
	primary := valkey.Serve(t)
	host, port := primary.HostAndPort()
	sentinel := valkey.Serve(t, "sentinel monitor main "+host+" "+port+" 1", "sentinel auth-pass main "+valkey.Password)
	sentinel.Do(t, "ACL", "SETUSER", "watcher", "on", ">hush", "allchannels", "+@all")
	opener := New(sinks.Targets{"cache": {
		"url": secret(t, sentinel.URL()+"?master_set=main"), "sentinel_user": secret(t, "watcher"), "sentinel_password": secret(t, "hush"),
	}})
	must(t, emittest.Send(t, opener, specOf(t, minutes, ""), "1", row(0, "x", 1)))
	want(t, primary, "p:x=1")
}
