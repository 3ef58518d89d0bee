package main

import (
	"os"

	"github.com/watershed-db/watershed/internal/edition"
	"github.com/watershed-db/watershed/region/config"
)

func defaultEdition() config.EditionChoice {
	return config.EditionChoice{
		Compatibility: edition.Edition(os.Getenv(config.CompatibilityVariable)),
		Edition:       edition.Edition(os.Getenv(config.EditionVariable)),
	}
}
