package objects

import (
	"context"
	"crypto/rand"
	"errors"
)

// ErrUnconditional says that an object store lets two writers both create the same object.
var ErrUnconditional = errors.New("the object store ignores If-None-Match, so writers could overwrite each other; use a store with conditional writes")

// CheckConditions makes sure that the store refuses to create an object that exists. Some servers accept the condition, but
// ignore it. It tries that with a new key that begins with prefix.
func CheckConditions(ctx context.Context, store Store, prefix string) error {
	key := prefix + rand.Text() // other nodes may test the store at the same time
	if _, err := store.Create(ctx, key, []byte("1")); err != nil {
		return err
	}
	_, err := store.Create(ctx, key, []byte("2"))
	_ = store.Delete(ctx, []string{key}) // if nothing may be deleted, one byte stays, which is no reason to stop
	switch {
	case err == nil:
		return ErrUnconditional
	case !errors.Is(err, ErrExists):
		return err
	}
	return nil
}
