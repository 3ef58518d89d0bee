// Package processorv1 is the gRPC protocol by which a node calls user functions in a processor. The SDKs serve it.
// proto/generate.sh makes it from the .proto file beside it.
package processorv1
