// Package topiccmd has `produce` and `consume`, which write and read the records of a topic.
package topiccmd
