package transport

import (
	"strings"

	"github.com/hashicorp/raft"
)

// endpoint is a node, and the address at which it is expected. Connections are kept by both, since an address may pass from one node
// to another.
type endpoint struct {
	node    raft.ServerID
	address string
}

// key returns what Raft's library takes for an address: it dials and pools connections by that alone.
func (e endpoint) key() raft.ServerAddress {
	return raft.ServerAddress(e.address + " " + string(e.node))
}

func parseEndpoint(key raft.ServerAddress) endpoint {
	address, node, _ := strings.Cut(string(key), " ")
	return endpoint{raft.ServerID(node), address}
}
