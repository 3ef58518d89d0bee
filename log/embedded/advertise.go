package embedded

import (
	"net"

	"github.com/twmb/franz-go/pkg/kfake"
)

// advertised is a listener with another address: kfake tells its clients the address of its listener.
type advertised struct {
	net.Listener
	address net.Addr
}

func (a advertised) Addr() net.Addr { return a.address }

func advertise(address string) kfake.Opt {
	return kfake.ListenFn(func(network, listen string) (net.Listener, error) {
		public, err := net.ResolveTCPAddr(network, address)
		if err != nil {
			return nil, err
		}
		l, err := net.Listen(network, listen)
		return advertised{l, public}, err
	})
}
