package group

import (
	"errors"
	"net"

	"github.com/watershed-db/watershed/region/raft/group/internal/transport"
)

// ErrNotServed says that another node runs, but has no Config.Side.
var ErrNotServed = transport.ErrNotServed

// Port is a node's Raft port while no group runs. It has only the connections of Config.Side.
type Port struct {
	listener *transport.Listener
	side     *transport.Side
}

// OpenPort listens as a Host would, and leaves Config.Dir alone.
func OpenPort(cfg Config) (*Port, error) {
	cfg = cfg.withDefaults()
	raw, err := listen(cfg.Listen)
	if err != nil {
		return nil, err
	}
	addresses := transport.NewAddressBook()
	addresses.Learn(addressesOf(cfg.Members), nil)
	p := &Port{listener: cfg.newListener(raw, addresses)}
	p.side, err = transport.NewSide(p.listener, cfg.Side)
	if err != nil {
		return nil, errors.Join(err, p.listener.Close())
	}
	return p, nil
}

// Dial connects to the Config.Side of one of Config.Members.
func (p *Port) Dial(node string) (net.Conn, error) { return p.side.Dial(node) }

// Close ends all connections, and releases the address.
func (p *Port) Close() error { return errors.Join(p.side.Close(), p.listener.Close()) }

// newListener begins to accept the connections of the region's nodes.
func (c *Config) newListener(raw net.Listener, addresses *transport.AddressBook) *transport.Listener {
	if c.Guard != nil {
		raw = c.Guard(raw)
	}
	self, _ := c.member(c.NodeID)
	return transport.NewListener(raw, transport.ListenerConfig{
		Deployment: c.Deployment, Region: c.Region, Node: c.NodeID, Address: self.Address,
		Addresses: addresses, Identity: c.Identity, Expelled: c.Expelled, Slack: c.Slack, Logger: c.Logger.Named("raft"),
	})
}
