package cli

import (
	"os"

	"github.com/watershed-db/watershed/internal/edition"
	"github.com/watershed-db/watershed/region/config"
)

// DefaultEdition returns the edition that the environment chooses.
func DefaultEdition() config.EditionChoice {
	return config.EditionChoice{
		Compatibility: edition.Edition(os.Getenv(config.CompatibilityVariable)),
		Edition:       edition.Edition(os.Getenv(config.EditionVariable)),
	}
}
