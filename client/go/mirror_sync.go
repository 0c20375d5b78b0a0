package kvd

import (
	"context"
	"sync"
)

var errMirrorClosed = errorf(ErrClosed, "the mirror is closed; open a new one")

// Sync returns once the mirror shows every write that was acknowledged before the call, and the
// callbacks for these writes have returned. A callback therefore must not call it. Sync does not
// wait for keys that have expired in an outage.
func (m *Mirror) Sync(ctx context.Context) error {
	if m == nil {
		return during("sync a mirror", invalid("Client.Mirror has not returned it yet"))
	}
	ctx, cancel := context.WithDeadline(ctx, m.client.deadline(ctx))
	defer cancel()
	if m.life.Err() == nil && ctx.Err() == nil {
		isServed, leave := m.syncs.join()
		defer leave()
		select {
		case <-isServed:
			return nil
		case <-m.life.Done():
		case <-ctx.Done():
		}
	}
	err := m.client.interrupted(ctx)
	if err != ErrClosed && m.life.Err() != nil {
		err = errMirrorClosed
	} else if obstacle := m.obstacle.Load(); err == context.DeadlineExceeded && obstacle != nil {
		err = waitIsOver(err, *obstacle)
	} else if err == context.DeadlineExceeded {
		err = errorf(err, "it has not caught up in time; check the cluster, or allow more time")
	}
	return during("sync the mirror "+quote(m.prefix), err)
}

// mirrorSyncs has the waiting calls of [Mirror.Sync]. Only a watch that has begun after a call can
// serve it. A watch is ended only once it has caught up, so that a series of calls cannot keep the
// mirror from doing so.
type mirrorSyncs struct {
	mu          sync.Mutex
	waiting     map[chan struct{}]int // For each call, the number of the watch at its beginning.
	watch       int                   // The number of the current watch.
	hasCaughtUp bool
	endWatch    context.CancelFunc
}

// join returns a channel that is closed when the call is served. The caller must call leave.
func (s *mirrorSyncs) join() (isServed <-chan struct{}, leave func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	signal := make(chan struct{})
	s.waiting[signal] = s.watch
	if s.hasCaughtUp {
		s.endWatch()
	}
	return signal, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.waiting, signal)
	}
}

// beginWatch returns the context for the next watch, which ends when a call needs a later one.
func (s *mirrorSyncs) beginWatch(life context.Context) (context.Context, context.CancelFunc) {
	s.mu.Lock()
	defer s.mu.Unlock()
	ctx, cancel := context.WithCancel(life)
	s.watch, s.hasCaughtUp, s.endWatch = s.watch+1, false, cancel
	return ctx, cancel
}

// onBreak notes that the watch has to catch up again.
func (s *mirrorSyncs) onBreak() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.hasCaughtUp = false
}

// onCaughtUp takes the calls that the current watch serves, and ends the watch if others remain.
// The caller closes their channels.
func (s *mirrorSyncs) onCaughtUp() (served []chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.hasCaughtUp = true
	for signal, watch := range s.waiting {
		if watch < s.watch {
			served = append(served, signal)
			delete(s.waiting, signal)
		}
	}
	if len(s.waiting) > 0 {
		s.endWatch()
	}
	return served
}
