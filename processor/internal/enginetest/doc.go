// Package enginetest runs records through small jobs, for the tests of the packages between a decoder and an Advance.
package enginetest
