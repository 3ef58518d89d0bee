// Package accesscmd has `cert` and `token`, which issue the credentials of nodes and clients.
package accesscmd
