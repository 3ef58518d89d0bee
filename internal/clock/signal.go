package clock

import "context"

// Signal tells any number of waiters that something has changed. The lock that guards that something guards the Signal too. The
// zero Signal is ready, and costs nothing while nobody waits.
type Signal struct{ next chan struct{} }

// Next returns a channel that the next Send closes.
func (s *Signal) Next() <-chan struct{} {
	if s.next == nil {
		s.next = make(chan struct{})
	}
	return s.next
}

// Send wakes all who wait.
func (s *Signal) Send() {
	if s.next != nil {
		close(s.next)
		s.next = nil
	}
}

// Beside runs a task in a goroutine. stop ends the task's context, and waits until the task has returned.
func Beside(ctx context.Context, task func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		task(ctx)
	}()
	return func() {
		cancel()
		<-done
	}
}
