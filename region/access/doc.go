// Package access decides who may do what, and writes down who did.
//
// A Guard belongs to one process. It follows the process's certificate and the file of tokens, and judges each call by its headers,
// before the message is read. The table in methods.go has a row for each gRPC method; a method without a row is refused to all.
// region/secure tells who is at the other end of a connection.
package access
