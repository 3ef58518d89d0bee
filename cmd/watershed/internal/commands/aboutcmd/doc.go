// Package aboutcmd has the commands that describe the binary itself: `version`, `completion` and `man`.
package aboutcmd
