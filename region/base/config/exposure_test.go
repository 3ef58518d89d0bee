package config

import (
	"strings"
	"testing"
)

func TestOnlyLoopbackNeedsNoDecisionOnTLS(t *testing.T) {
	const mirror = "{deployment: d, region: a, kafka: {brokers: ['k:1']}, origins: [{region: b, kafka: {brokers: ['k:2']}}], topics: [t], "
	for host, open := range map[string]bool{
		"127.0.0.1": false, "127.8.0.1": false, "[::1]": false, "localhost": false,
		"": true, "0.0.0.0": true, "[::]": true, "192.0.2.1": true, "node.example.org": true, "localhost.example.org": true,
	} {
		check := func(what string, parse func(tls string) error) {
			if err := parse(""); (err != nil) != open || open && !strings.Contains(err.Error(), "tls: {mode: off}") {
				t.Errorf("%s on %q: %v", what, host, err)
			}
			if err := parse("tls: {mode: off}"); err != nil {
				t.Errorf("%s on %q with the mode off: %v", what, host, err)
			}
		}
		address := "'" + host + ":7'"
		for _, port := range []string{"raft", "grpc", "http", "sql"} {
			check("the port "+port, func(tls string) error {
				_, err := Parse("n.yaml", []byte(small+"listen: {"+port+": "+address+"}\n"+tls))
				return err
			})
		}
		check("a mirror", func(tls string) error {
			_, err := ParseMirror("m.yaml", []byte(mirror+"http: "+address+", "+tls+"}"))
			return err
		})
	}
}
