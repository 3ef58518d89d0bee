package job

import "github.com/watershed-db/watershed/internal/strict"

// Error is one mistake in a job file, with its place.
type Error = strict.Error

// ErrorList is everything that is wrong with a job file. Parse and the Require methods return it as their error.
type ErrorList = strict.ErrorList
