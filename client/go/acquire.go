package kvd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"
)

const (
	defaultLockTTL  = 10 * time.Second
	mostHolderBytes = 1024
	mostLateAnswers = 3
)

var errTTLTooShort = errorf(context.DeadlineExceeded,
	"the cluster answers too slowly to keep the lock with its TTL; choose a longer TTL")

// A LockOption describes a [Lock].
type LockOption func(*Lock)

// LockTTL says how long the lock outlives a dead holder, 10 s by default. That should be several
// times as long as a failover.
func LockTTL(ttl time.Duration) LockOption { return func(l *Lock) { l.ttl = ttl } }

// LockHolder names the holder, in 1 KiB at most. [Client.LockHolder] and [Mirror.LockHolder] return
// the name.
func LockHolder(name string) LockOption { return func(l *Lock) { l.value = []byte(name) } }

// TryLock takes a lock, or fails with [ErrLockHeld]. The lock outlives ctx.
func (c *Client) TryLock(ctx context.Context, key string, options ...LockOption) (*Lock, error) {
	return c.acquire(ctx, key, options, (*Lock).take)
}

// Lock waits for a lock until ctx ends, through outages too. If somebody else holds the lock then,
// the error also matches [ErrLockHeld]. The lock outlives ctx. The waiters of one client are served
// in order. Different clients race.
func (c *Client) Lock(ctx context.Context, key string, options ...LockOption) (*Lock, error) {
	return c.acquire(ctx, key, options, (*Lock).await)
}

func (c *Client) acquire(ctx context.Context, key string, options []LockOption,
	how func(*Lock, context.Context) error) (*Lock, error) {
	l := &Lock{client: c, key: key, ttl: defaultLockTTL, freed: make(chan struct{}),
		successor: make(chan chan error)}
	for _, option := range options {
		option(l)
	}
	if size := len(l.value); size > mostHolderBytes {
		return nil, l.failed(
			invalid("the name of the holder is %d bytes, the limit is 1 KiB", size))
	}
	l.value = fmt.Appendf(l.value, " %016x", rand.Uint64())
	if err := checkTTL(l.ttl); err != nil {
		return nil, l.failed(err)
	}
	if err := how(l, ctx); err != nil {
		if l.mayLinger {
			go l.deleteKey(context.Background()) // If this fails too, the key expires.
		}
		return nil, err
	}
	l.keep(ctx)
	return l, nil
}

// take creates the lock's key. After a late answer it begins again.
func (l *Lock) take(ctx context.Context) (err error) {
	for range mostLateAnswers {
		if err = l.takeIf(ctx, IfAbsent()); !errors.Is(err, errTTLTooShort) {
			break
		}
	}
	return err
}

// takeIf writes the lock's key. It gives the key back if the answer has used up half of the TTL.
func (l *Lock) takeIf(ctx context.Context, condition WriteOption) error {
	sentAt := uptime()
	version, err := l.run(ctx, "lock", Put(l.key, l.value, condition, TTL(l.ttl)))
	l.putTook = uptime() - sentAt
	switch {
	case errors.Is(err, ErrConditionFailed):
		return l.failed(ErrLockHeld)
	case err != nil:
		l.mayLinger = l.mayLinger || as[*UnknownOutcomeError](err) != nil
		return err
	case l.putTook >= l.ttl/2:
		return cmp.Or(l.giveBack(ctx, version), l.failed(errTTLTooShort))
	}
	l.token, l.version, l.sentAt = version, version, sentAt
	return nil
}

func (l *Lock) failed(err error) error { return operation{name: "lock", key: l.key}.failed(err) }

func (l *Lock) run(ctx context.Context, name string, item Item) (version uint64, err error) {
	result, err := l.client.write(ctx, name, item)
	return result.GetVersion(), err
}

func (l *Lock) giveBack(ctx context.Context, version uint64) error {
	_, err := l.run(ctx, "unlock", Delete(l.key, IfVersion(version)))
	if errors.Is(err, ErrConditionFailed) {
		return nil
	}
	return err
}
