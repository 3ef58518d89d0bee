package config

import (
	"strings"
	"testing"
)

func TestIncompleteTLSAndAccessSettingsAreRefused(t *testing.T) {
	const tls = "tls: {mode: accept, ca: a, cert: b, key: c}\n"
	for _, more := range []string{tls, "tls: {mode: off}\n", tls + "access: {names: [{name: 'spiffe://a/b', role: reader}]}\n"} {
		if _, err := Parse("n.yaml", []byte(small+more)); err != nil {
			t.Errorf("%s: %v", more, err)
		}
	}
	for more, want := range map[string]string{
		"tls: {ca: a, cert: b, key: c}\n":                              "accept, then prefer, then require",
		"tls: {mode: require, ca: a, cert: b}\n":                       "tls.key is missing",
		"access: {tokens: t}\n":                                        "protects nothing without TLS",
		"tls: {mode: off}\naccess: {tokens: t}\n":                      "protects nothing without TLS",
		tls + "access: {names: [{name: ana, role: reader}]}\n":         "the URI in a certificate",
		tls + "access: {names: [{name: 'spiffe://a/b', role: node}]}":  "the node's region",
		tls + "access: {names: [{name: 'spiffe://a/b', role: admin}]}": `role is "admin"`,
	} {
		if _, err := Parse("n.yaml", []byte(small+more)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v; want %q", more, err, want)
		}
	}
}

var oneToken = "tokens:\n  - {name: ana, role: reader, until: 2030-01-31, sha256: " + strings.Repeat("ab", 32) + "}\n"

func TestMalformedTokenFilesAreRefused(t *testing.T) {
	if held, err := ParseTokens("t.yaml", []byte(oneToken)); err != nil || held.Tokens[0].Until.Year() != 2030 {
		t.Errorf("%+v, %v", held, err)
	}
	for text, want := range map[string]string{
		strings.Replace(oneToken, "reader", "node", 1):           `role is "node"`,
		strings.Replace(oneToken, "2030-01-31", "soon", 1):       "a time such as",
		strings.Replace(oneToken, "until: 2030-01-31, ", "", 1):  `lacks "until"`,
		strings.Replace(oneToken, "sha256: ", "sha256: wst_", 1): "is not a SHA-256 hash",
		oneToken + strings.TrimPrefix(oneToken, "tokens:\n"):     "is a duplicate",
		"refused: [ana]": "is neither",
	} {
		if _, err := ParseTokens("t.yaml", []byte(text)); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "wst_") {
			t.Errorf("%s: %v; want %q", text, err, want)
		}
	}
}

func FuzzParseTokens(f *testing.F) {
	f.Add([]byte(oneToken + "refused: ['spiffe://a/b']\n"))
	f.Fuzz(func(t *testing.T, src []byte) {
		held, _ := ParseTokens("t.yaml", src)
		for _, x := range held.Tokens {
			if !x.Role.OfPeople() {
				t.Errorf("%+v", x)
			}
		}
	})
}
