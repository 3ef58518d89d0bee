package remote

import (
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"github.com/watershed-db/watershed/processor/apivalue"
	"github.com/watershed-db/watershed/processor/sql/query"
)

// warnIfStale passes on the warning in a response's header, if there is one.
func warnIfStale(s query.Scan, header metadata.MD) {
	for _, warning := range header.Get(apivalue.StaleHeader) {
		s.Notice(warning)
	}
}

// warnIfStreamStale waits for a stream's header, and does the same.
func warnIfStreamStale(s query.Scan, stream grpc.ClientStream) {
	header, _ := stream.Header() // Recv returns the error too
	warnIfStale(s, header)
}
