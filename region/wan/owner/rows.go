package owner

import (
	"context"
	"errors"
)

// Senders send the rows of windows and of folds. Both pause during a flip.
type Senders struct{ Windows, Folds Rows }

// Hold implements Rows.
func (s Senders) Hold(ctx context.Context) (release func(), err error) {
	var releaseFolds func()
	held := make(chan error)
	go func() {
		var err error
		releaseFolds, err = s.Folds.Hold(ctx)
		held <- err
	}()
	releaseWindows, err := s.Windows.Hold(ctx)
	err = errors.Join(err, <-held)
	return func() { releaseWindows(); releaseFolds() }, err
}
