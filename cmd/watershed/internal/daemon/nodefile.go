package daemon

import (
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"github.com/watershed-db/watershed/cmd/watershed/internal/cli"
	"github.com/watershed-db/watershed/cmd/watershed/internal/parts"
	"github.com/watershed-db/watershed/internal/secure"
	"github.com/watershed-db/watershed/region/base/config"
)

// NodeFile holds the flags that name a node's configuration.
type NodeFile struct {
	Name string
	config.Flags
}

// AddFlags adds --config and --node to a command, which then requires the first.
func (f *NodeFile) AddFlags(cmd *cobra.Command) {
	cmd.PreRunE = func(*cobra.Command, []string) error {
		if f.Name == "" {
			return cli.Usagef("%s needs --config FILE", cmd.CommandPath())
		}
		return nil
	}
	cmd.Flags().StringVar(&f.Name, "config", "", "the node's configuration file")
	cmd.Flags().StringVar(&f.Node, "node", "", "this node's id, instead of the one in the configuration file")
}

// Read reads the configuration.
func (f *NodeFile) Read() (config.Config, error) {
	src, err := os.ReadFile(f.Name)
	if err != nil {
		return config.Config{}, fmt.Errorf("configuration: %w", err)
	}
	return f.parse(src)
}

func (f *NodeFile) parse(src []byte) (config.Config, error) {
	f.SQL = os.Getenv(config.SQLVariable)
	return config.ParseWith(f.Name, src, f.Flags)
}

// Watch is Read, and also returns the file to follow. That is nil for a pipe, which can be read only once.
func (f *NodeFile) Watch() (config.Config, *parts.File, error) {
	if info, err := os.Stat(f.Name); err != nil || !info.Mode().IsRegular() {
		c, err := f.Read()
		return c, nil, err
	}
	file, err := secure.Watch(func(contents [][]byte) (*config.Config, error) {
		c, err := f.parse(contents[0])
		return &c, err
	}, f.Name)
	if err != nil {
		return config.Config{}, nil, err
	}
	return *file.Get(), file, nil
}
