package config

import (
	"net"
	"net/netip"
	"strings"
)

// port is an address that a process listens on, and the setting that gives it.
type port struct{ setting, address string }

func (l Listen) ports() []port {
	return []port{{"raft", l.Raft}, {"grpc", l.GRPC}, {"http", l.HTTP}, {"sql", l.SQL}}
}

// exposure refuses a process that other machines can reach, unless its configuration has decided on TLS.
func (k *checker) exposure(s *Security, ports ...port) {
	if s != nil {
		return
	}
	for _, p := range ports {
		if isAddress(p.address) && !isLoopback(p.address) {
			k.refuse(true, "tls", "a tls section, as `watershed init` writes it (docs/operations/security.md); or `tls: {mode: off}`, which lets "+
				"whoever reaches the port do everything", "is missing, but the %s port listens on %s, which is not a loopback address", p.setting, p.address)
			return
		}
	}
}

// isLoopback resolves no name, so that a check gives the same answer on every machine.
func isLoopback(address string) bool {
	host, _, _ := net.SplitHostPort(address)
	ip, err := netip.ParseAddr(host)
	return err == nil && ip.IsLoopback() || strings.EqualFold(host, "localhost")
}
