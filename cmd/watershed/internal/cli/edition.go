package cli

import (
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"github.com/watershed-db/watershed/region/base/config"
)

// AcceptEdition lets a command take --edition with the name of the only defaults that there are.
func AcceptEdition(cmd *cobra.Command) {
	cmd.Flags().Func("edition", "has no effect", config.CheckEdition)
	cmd.Flags().Func("compatibility", "is not supported", config.CheckCompatibility)
	cmd.Flags().Lookup("edition").Hidden = true
	cmd.Flags().Lookup("compatibility").Hidden = true
}

// CheckEditionVariables fails if the environment asks for other defaults.
func CheckEditionVariables() error {
	if err := config.CheckEdition(os.Getenv("WATERSHED_EDITION")); err != nil {
		return fmt.Errorf("WATERSHED_EDITION: %w", err)
	}
	if err := config.CheckCompatibility(os.Getenv("WATERSHED_COMPATIBILITY")); err != nil {
		return fmt.Errorf("WATERSHED_COMPATIBILITY: %w", err)
	}
	return nil
}
