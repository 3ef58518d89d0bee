package devcmd

import (
	"os"

	"github.com/hashicorp/go-hclog"
	"github.com/spf13/cobra"

	"github.com/watershed-db/watershed/cmd/watershed/internal/cli"
	"github.com/watershed-db/watershed/log/embedded"
)

// NewEmbeddedKafka returns the command that `dev` runs once per region: a Kafka in its own process.
func NewEmbeddedKafka() *cobra.Command {
	var port int
	var data string
	var noSync bool
	cmd := &cobra.Command{
		Use:     "embedded-kafka --port PORT --data DIR",
		Short:   "Run an embedded Kafka",
		Example: "  watershed embedded-kafka --port 9092 --data kafka-data",
		Args:    cli.ExactArgs(0),
		Hidden:  true,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if data == "" || port <= 0 {
				return cli.Usagef("embedded-kafka needs --port and --data")
			}
			logger := hclog.New(&hclog.LoggerOptions{Name: "kafka", Output: os.Stderr, Level: hclog.Warn})
			return embedded.Run(cmd.Context(), embedded.Config{Ports: []int{port}, DataDir: data, NoSync: noSync, Logger: logger}, nil)
		},
	}
	cmd.Flags().IntVar(&port, "port", 0, "the port of 127.0.0.1 to listen on")
	cmd.Flags().StringVar(&data, "data", "", "the data directory")
	cmd.Flags().BoolVar(&noSync, "no-sync", false, "acknowledge writes from the page cache")
	return cmd
}
