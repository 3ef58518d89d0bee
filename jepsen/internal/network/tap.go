package network

// A Tap is asked about each direction of each new TCP connection. It returns what is to see that direction's bytes, or nil. It sees
// them once and in order as they are sent, so also those that a fault loses.
type Tap func(from, to string) func([]byte)

// SetTap has a Tap watch the connections that begin from now on.
func (n *Network) SetTap(t Tap) { n.links.tap.Store(&t) }

func (l *links) watcher(d direction) func([]byte) {
	if t := l.tap.Load(); t != nil {
		return (*t)(d.from, d.to)
	}
	return nil
}
