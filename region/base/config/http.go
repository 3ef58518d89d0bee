package config

import (
	"fmt"
	"net"
	"slices"
)

// HTTP says what the HTTP port serves besides metrics, health and profiles.
type HTTP struct {
	// API adds the public API and the console. It is off by default: a port that was opened for metrics may be reachable by more
	// callers than the gRPC port is.
	API bool `yaml:"api,omitempty"`
	// Hosts are further names by which callers in plain text reach the port.
	Hosts []string `yaml:"hosts,omitempty"`
}

// maxHost bounds a name in DNS.
const maxHost = 253

func (k *checker) http(h HTTP) {
	for i, host := range h.Hosts {
		k.refuse(!isName(host, maxHost), fmt.Sprintf("http.hosts[%d]", i), "a host's name without scheme and port, such as watershed.example.org",
			"is %q", host)
	}
}

// HTTPHosts returns the names by which this node's HTTP port is known.
func (c Config) HTTPHosts() []string {
	self, _ := c.Self()
	host, _, _ := net.SplitHostPort(self.HTTP)
	return append(slices.Clone(c.HTTP.Hosts), host)
}
