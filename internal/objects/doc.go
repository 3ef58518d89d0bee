// Package objects is the small part of an object store that checkpoints and the files sink need: conditional writes of
// small objects, multipart uploads of large ones, listing and removal. S3 works with any S3-compatible server; Memory is for tests.
package objects
