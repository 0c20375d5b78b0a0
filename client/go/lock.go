package kvd

import (
	"context"
	"errors"
	"sync"
	"time"
)

const (
	renewal      = "renew" // The name of the operation.
	renewalPause = 50 * time.Millisecond
	longestNap   = 250 * time.Millisecond // Timers stand still while the machine is suspended.
)

var errUnlocked = errors.New("kvd: the lock was released")

// A Lock is held by at most one process at a time. It is a key with a TTL, which a goroutine renews
// until [Lock.Unlock]. It is safe for concurrent use.
type Lock struct {
	client    *Client
	key       string
	value     []byte
	ttl       time.Duration
	token     uint64
	mayLinger bool // A put of the key had an unknown outcome.
	life      context.Context
	end       context.CancelCauseFunc
	putTook   time.Duration

	successor chan chan error // A waiter offers to overwrite the key, and to tell the outcome.
	freed     chan struct{}   // Closed when the lock is lost, or Unlock is done with its key.
	freedAt   time.Time

	mu      sync.Mutex
	version uint64        // Of the last write of the key.
	sentAt  time.Duration // The uptime at which that write was first sent.
}

// Token returns the fencing token, which is higher than those of all earlier holders. A holder can
// be paused at any time, so the protected resource should refuse a token below one it has seen.
func (l *Lock) Token() uint64 { return l.token }

// Guard returns an item for [Client.Commit] or [Client.Batch] that writes nothing. Its condition
// holds as long as the lock's key is this holder's, so nobody else can have had the lock meanwhile.
func (l *Lock) Guard() Item { return Check(l.key, IfValue(l.value)) }

// Context ends when the lock is lost or released. After a loss, [context.Cause] matches
// [ErrLockLost] and says why.
func (l *Lock) Context() context.Context { return lockContext{l.life, l} }

// A lockContext looks at the clock whenever it is asked, because timers are late after a pause.
type lockContext struct {
	context.Context
	lock *Lock
}

func (c lockContext) Done() <-chan struct{} { c.lock.timeLeft(); return c.Context.Done() }
func (c lockContext) Err() error            { c.lock.timeLeft(); return c.Context.Err() }

// Unlock releases the lock. It fails with [ErrLockLost] if the lock was lost before. After another
// error the key may stay until it expires. Unlocking twice is a no-op.
//
// Unlock ignores the end of ctx, so that a deferred call also frees the lock of cancelled work.
func (l *Lock) Unlock(ctx context.Context) error {
	l.mu.Lock()
	wasHeld := l.timeLeftLocked() > 0
	l.end(errUnlocked)
	l.mu.Unlock()
	if cause := context.Cause(l.life); cause != errUnlocked {
		return cause
	} else if !wasHeld {
		return nil
	}
	defer l.markFreed()
	ctx, cancel := l.whileKeyLasts(context.WithoutCancel(ctx))
	defer cancel()
	isPassed, mayBePassed := l.passOn(ctx)
	if isPassed {
		return nil
	}
	if err := l.deleteKey(ctx); !errors.Is(err, ErrConditionFailed) {
		return err
	} else if mayBePassed {
		return nil
	}
	return l.lost(whyGone)
}

// passOn lets a waiter of the same client overwrite the key, which spares the deletion.
func (l *Lock) passOn(ctx context.Context) (isPassed, mayBePassed bool) {
	var outcome chan error
	select {
	case outcome = <-l.successor:
	default:
		return false, false
	}
	select {
	case err := <-outcome:
		return err == nil, !errors.Is(err, ErrLockHeld)
	case <-ctx.Done():
		return false, true
	}
}

func (l *Lock) whileKeyLasts(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, min(l.ttl, time.Until(l.client.deadline(ctx))))
}

func (l *Lock) markFreed() {
	l.freedAt = time.Now()
	close(l.freed)
}

// deleteKey compares the value, because a cancelled renewal may have changed the version.
func (l *Lock) deleteKey(ctx context.Context) error {
	ctx, cancel := l.whileKeyLasts(ctx)
	defer cancel()
	_, err := l.run(ctx, "unlock", Delete(l.key, IfValue(l.value)))
	if version, _ := l.lastWrite(); version != 0 && hasReason(err, ReasonPermissionDenied) {
		_, err = l.run(ctx, "unlock", Delete(l.key, IfVersion(version))) // Needs no right to read.
	}
	return err
}

const whyGone = "its key has expired, or was changed by somebody else"

func (l *Lock) lost(why string) error {
	return errorf(ErrLockLost, "kvd: the lock %s is lost: %s", quote(l.key), why)
}

func (l *Lock) lastWrite() (version uint64, sentAt time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.version, l.sentAt
}

// timeLeft ends the lock if its time is up. It returns 0 if the lock has ended.
func (l *Lock) timeLeft() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.timeLeftLocked()
}

func (l *Lock) timeLeftLocked() time.Duration {
	left := l.sentAt + l.ttl/10*9 - uptime()
	if l.client.life.Err() != nil {
		l.end(l.lost("the client is closed"))
	} else if left <= 0 {
		l.end(l.lost("it was not renewed in time"))
	}
	if l.life.Err() != nil {
		return 0
	}
	return left
}

// keep starts a goroutine that renews the lock, and one that ends it when its time is up.
func (l *Lock) keep(ctx context.Context) {
	l.life, l.end = context.WithCancelCause(context.WithoutCancel(ctx))
	go func() {
		defer l.client.calls.keepLearning()()
		for left := l.timeLeft(); left > 0; left = l.timeLeft() {
			l.client.sleep(l.life, min(left, longestNap))
			if at := l.client.calls.current.Load(); at != nil && l.life.Err() == nil {
				l.client.renewals.dial(at.node) // Ahead of time, because no renewal waits for it.
			}
		}
		if context.Cause(l.life) != errUnlocked {
			l.markFreed()
		}
	}()
	go func() {
		for l.timeLeft() > 0 {
			version, sentAt := l.lastWrite()
			if wait := sentAt + l.ttl/3 - uptime(); wait > 0 {
				l.client.sleep(l.life, min(wait, longestNap))
			} else {
				l.renew(version)
			}
		}
	}()
}

// renew returns when the lock is renewed or has ended.
func (l *Lock) renew(version uint64) {
	var sentAt time.Duration
	var repeat WriteOption
	for left := l.timeLeft(); left > 0; left = l.timeLeft() {
		if repeat == nil {
			sentAt = uptime()
		}
		ctx, cancel := context.WithTimeout(l.life, left)
		renewed, err := l.run(ctx, renewal, Touch(l.key, IfVersion(version), TTL(l.ttl), repeat))
		cancel()
		switch unknown := as[*UnknownOutcomeError](err); {
		case renewed != 0:
			l.extend(renewed, sentAt)
			return
		case err == nil, errors.Is(err, ErrConditionFailed):
			l.end(l.lost(whyGone))
		case unknown != nil && unknown.RequestID != "":
			repeat = WithRequestID(unknown.RequestID)
		}
		l.client.sleep(l.life, renewalPause)
	}
}

func (l *Lock) extend(version uint64, sentAt time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.timeLeftLocked() > 0 {
		l.version, l.sentAt = version, sentAt
	}
}
