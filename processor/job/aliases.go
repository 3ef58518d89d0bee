package job

import (

	"github.com/watershed-db/watershed/processor/rows"
)

type (
	// Row is one result of a job. It belongs to its producer and is valid until the next one: Clone it to keep it.
	Row = rows.Row
	// Span says which rows are wanted.
	Span = rows.Span
	// Stream is an ordered walk over slots: by time, key, class. keyspace.Iter is one.
	Stream = rows.Stream
)

// ErrOrder reports a stream that is not in slot order.
var ErrOrder = rows.ErrOrder

// Everything is the Span of all rows that having lets through, with nothing expired.
func Everything() Span { return rows.Everything() }

// MergeStreams returns one stream in slot order over several. It keeps the streams and closes none of them.
func MergeStreams(streams ...Stream) Stream { return rows.MergeStreams(streams...) }
