// Package objects is the small part of an object store that checkpoints, the files sink and the archive need: conditional writes of
// small objects, multipart uploads of large ones, listing and removal. S3 works with any S3-compatible server; Memory is for tests.
package objects
