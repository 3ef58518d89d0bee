// Package recordformat names the encodings of the records that sources read and sinks write.
package recordformat

// Format is how records are encoded.
type Format uint8

// The formats.
const (
	JSON Format = iota + 1
	CSV
	Avro
	Protobuf
)

// Names has the name of each Format at its number.
var Names = []string{"", "json", "csv", "avro", "protobuf"}

// String returns the format's name in a job file.
func (f Format) String() string { return Names[f] }
