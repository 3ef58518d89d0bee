// Package deploycmd has the commands that roll out a deployment: `init` writes its files, `controller` runs in the Helm chart,
// and `upgrade` raises its storage format.
package deploycmd
