// Package access decides who may do what, and records who did it.
//
// A Guard belongs to one process. It watches the process's certificate and the file of tokens, and authorises each call by
// its headers, before the message is read. The table in methods.go has a row for each gRPC method; a method without a row
// is refused to everyone. internal/secure identifies the other end of a connection.
//
// A call that only a team's grants let in carries Rights, by which the service checks its message and narrows its answer.
package access
