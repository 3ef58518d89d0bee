// Package answer turns a node's state into the API's messages, and bounds their size and time.
package answer
