package main

import (
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"github.com/watershed-db/watershed/cmd/watershed/internal/parts"
	"github.com/watershed-db/watershed/internal/secure"
	"github.com/watershed-db/watershed/region/config"
)

// nodeFile holds the flags that name a node's configuration.
type nodeFile struct {
	name string
	config.Flags
}

func (f *nodeFile) flags(cmd *cobra.Command) {
	cmd.PreRunE = func(*cobra.Command, []string) error {
		if f.name == "" {
			return usagef("%s needs --config FILE", cmd.CommandPath())
		}
		return nil
	}
	cmd.Flags().StringVar(&f.name, "config", "", "the node's configuration file")
	cmd.Flags().StringVar(&f.Node, "node", "", "this node's id, instead of the one in the configuration file")
}

// read reads the configuration.
func (f *nodeFile) read() (config.Config, error) {
	src, err := os.ReadFile(f.name)
	if err != nil {
		return config.Config{}, fmt.Errorf("configuration: %w", err)
	}
	return f.parse(src)
}

func (f *nodeFile) parse(src []byte) (config.Config, error) {
	f.SQL = os.Getenv(config.SQLVariable)
	f.Environment = defaultEdition()
	return config.ParseWith(f.name, src, f.Flags)
}

// watch is read, and also returns the file to follow. That is nil for a pipe, which can be read only once.
func (f *nodeFile) watch() (config.Config, *parts.File, error) {
	if info, err := os.Stat(f.name); err != nil || !info.Mode().IsRegular() {
		c, err := f.read()
		return c, nil, err
	}
	file, err := secure.Watch(func(contents [][]byte) (*config.Config, error) {
		c, err := f.parse(contents[0])
		return &c, err
	}, f.name)
	if err != nil {
		return config.Config{}, nil, err
	}
	return *file.Get(), file, nil
}
