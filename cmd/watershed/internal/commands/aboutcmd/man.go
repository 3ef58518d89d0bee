package aboutcmd

import (
	"fmt"
	"os"

	"github.com/spf13/cobra"
	"github.com/spf13/cobra/doc"

	"github.com/watershed-db/watershed/cmd/watershed/internal/cli"
)

// NewMan returns the command that releases make their manual pages with.
func NewMan() *cobra.Command {
	return &cobra.Command{
		Use:   "man DIR",
		Short: "Write a manual page for each command into a directory",
		Long: "Write a manual page for each command into a directory, for man -M or a package. Releases have them already. Their date\n" +
			"is SOURCE_DATE_EPOCH, if that is set.",
		Example: "  watershed man ./man1",
		Args:    cli.ExactArgs(1),
		Hidden:  true,
		RunE: func(cmd *cobra.Command, args []string) error {
			root := cmd.Root()
			root.DisableAutoGenTag = true
			err := os.MkdirAll(args[0], 0o755)
			if err == nil {
				err = doc.GenManTree(root, &doc.GenManHeader{Section: "1", Source: "watershed " + root.Version, Manual: "Watershed"}, args[0])
			}
			if err != nil {
				return fmt.Errorf("write manual pages: %w", err)
			}
			return nil
		},
	}
}
