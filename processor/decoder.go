package processor

import (
	"github.com/watershed-db/watershed/processor/decode"
	"github.com/watershed-db/watershed/processor/job"
)

// NewDecoder returns the decoder of an input that reads a topic of JSON or CSV.
func NewDecoder(in *job.Input) (decode.Decoder, error) { return newDecoder(in, DeclaredLayout(in)) }
