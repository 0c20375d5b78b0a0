package kvd

import (
	"context"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"
)

const (
	queueLingers = time.Second // So a caller that locks in a loop finds its queue again.

	// The limit of a back-off grows where puts are slow, or the losers would slow them further.
	mostLosses     = 10
	usualBackOff   = 100 * time.Millisecond
	putsPerBackOff = 32
	longestBackOff = 500 * time.Millisecond

	// A client that takes a lock again and again leaves it free for a gap after each streak.
	putsPerGap    = 3
	shortestGap   = 3 * time.Millisecond
	longestGap    = 100 * time.Millisecond
	gapsPerStreak = 10
)

// lockQueues has a queue for each lock that the callers of a client want.
type lockQueues struct {
	mu    sync.Mutex
	byKey map[string]*lockQueue
}

// join returns the queue of a key. Call leave for it exactly once.
func (s *lockQueues) join(key string) *lockQueue {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.byKey[key] == nil {
		s.byKey[key] = &lockQueue{front: make(chan struct{}, 1)}
	}
	s.byKey[key].users++
	return s.byKey[key]
}

func (s *lockQueues) leave(key string) {
	time.AfterFunc(queueLingers, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.byKey[key].users--; s.byKey[key].users == 0 {
			delete(s.byKey, key)
		}
	})
}

// A lockQueue decides when a waiter may try to take a lock. Only the waiter at its front calls the
// cluster, so a hand-over costs the same with any number of waiters.
type lockQueue struct {
	users    int                   // Guarded by lockQueues.mu.
	front    chan struct{}         // A mutex that serves its waiters in order.
	obstacle atomic.Pointer[error] // What the front waits for, if that is known.

	// Guarded by front.
	previous    *Lock // The lock that was taken last, unless another client has had it since.
	streakBegan time.Time
	losses      int // Races lost to other clients, less those won.
}

func (q *lockQueue) waitsFor(obstacle error) { q.obstacle.Store(&obstacle) }

// atFront lets l compete when its turn has come.
func (q *lockQueue) atFront(ctx context.Context, l *Lock) error {
	arrivedAt, isAlone := time.Now(), len(q.front) == 0
	select {
	case q.front <- struct{}{}:
		defer func() { <-q.front }()
	case <-ctx.Done():
		return l.failed(ctx.Err())
	}
	if isAlone && (q.previous == nil || isClosed(q.previous.freed)) {
		q.obstacle.Store(nil) // That of an earlier wait is out of date.
	}
	if !q.takeOver(ctx, l) {
		if err := l.compete(ctx, q, q.awaitTurn(ctx, arrivedAt)); err != nil {
			return err
		}
	}
	if q.previous == nil {
		q.streakBegan = time.Now()
	}
	q.previous, q.losses = l, max(q.losses-1, 0)
	q.waitsFor(l.failed(ErrLockHeld))
	return nil
}

// takeOver says whether l has got the lock straight from the previous holder, by one write.
func (q *lockQueue) takeOver(ctx context.Context, l *Lock) bool {
	if q.previous == nil || q.isStreakOver() {
		return false
	}
	outcome := make(chan error, 1)
	select {
	case q.previous.successor <- outcome:
		version, _ := q.previous.lastWrite()
		err := l.takeIf(ctx, IfVersion(version))
		outcome <- err
		return err == nil
	case <-q.previous.freed:
	case <-time.After(pollPause):
	case <-ctx.Done():
	}
	return false
}

// awaitTurn returns whether the lock is worth a put without a look at its key.
func (q *lockQueue) awaitTurn(ctx context.Context, arrivedAt time.Time) (mayBeFree bool) {
	if q.previous == nil {
		return true
	}
	if !q.awaitPrevious(ctx) {
		return false
	}
	if arrivedAt.Before(q.previous.freedAt) {
		return true
	}
	if q.losses == 0 {
		return true
	}
	// Other clients have waited longer than this caller, which would otherwise outrun them.
	q.previous.pause(ctx, q.backOff(q.previous.putTook)-time.Since(q.previous.freedAt))
	return false
}

// awaitPrevious says whether the previous holder is done. It waits only briefly, because the key
// can also vanish without that holder's knowledge.
func (q *lockQueue) awaitPrevious(ctx context.Context) bool {
	select {
	case <-q.previous.freed:
	case <-time.After(pollPause):
	case <-ctx.Done():
	}
	return isClosed(q.previous.freed)
}

// giveWay ends a long streak. Other clients learn of a release later than this one, and could never
// win without a gap.
func (q *lockQueue) giveWay(ctx context.Context) {
	if q.previous != nil && q.isStreakOver() && q.awaitPrevious(ctx) {
		q.previous.pause(ctx, q.gap()-time.Since(q.previous.freedAt))
		q.streakBegan = time.Now()
	}
}

func (q *lockQueue) gap() time.Duration {
	return min(max(putsPerGap*q.previous.putTook, shortestGap), longestGap)
}

func (q *lockQueue) isStreakOver() bool {
	return time.Since(q.streakBegan) >= gapsPerStreak*q.gap()
}

func (q *lockQueue) onLoss() { q.previous, q.losses = nil, min(q.losses+1, mostLosses) }

// backOff returns a pause that thins out the clients which race for the next release.
func (q *lockQueue) backOff(putTook time.Duration) time.Duration {
	limit := min(max(putsPerBackOff*putTook, usualBackOff), longestBackOff)
	return rand.N(min(putTook<<q.losses, limit) + 1)
}
