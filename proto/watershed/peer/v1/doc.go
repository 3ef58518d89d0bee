// Package peerv1 is the gRPC protocol between regions. It is not for clients. proto/generate.sh makes it from the .proto file
// beside it.
package peerv1
