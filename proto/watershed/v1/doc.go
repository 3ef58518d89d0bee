// Package watershedv1 is the public gRPC API: jobs and pipes, tables, reads and writes of state, and the operators' commands.
// proto/generate.sh makes it from the .proto files beside it. proto/client adds retries and redirects.
package watershedv1
