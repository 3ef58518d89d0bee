// Package regionv1 is the gRPC protocol between the nodes of one region. It is not for clients. proto/generate.sh makes it from
// the .proto files beside it.
package regionv1
