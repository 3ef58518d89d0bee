// Package schemaflags has the flags that name the schemas and schema registries of Avro and Protobuf records.
package schemaflags
