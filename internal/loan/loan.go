// Package loan lets the caller of a log.Consumer say that it may keep the records of a poll for long. A Consumer that lends shared memory
// gives it copies then. The mark travels in the context, so it passes through Consumers that wrap others.
package loan

import "context"

type key struct{}

// Long returns the context for polls whose records may be kept for long.
func Long(ctx context.Context) context.Context { return context.WithValue(ctx, key{}, true) }

// IsLong reports whether a context comes from Long.
func IsLong(ctx context.Context) bool { return ctx.Value(key{}) != nil }
