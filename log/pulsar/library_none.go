//go:build nopulsar

package pulsar

import "github.com/hashicorp/go-hclog"

func connect(endpoint, hclog.Logger) (brokers, error) {
	return nil, unsupported("this program was built with the tag nopulsar, which leaves Pulsar out")
}
