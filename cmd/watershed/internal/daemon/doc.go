// Package daemon is what the commands that run as a service share: the configuration file of a node, the report of --check, and
// the logger, umask and signals of the process.
package daemon
