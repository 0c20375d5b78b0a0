package kvd

import (
	"bytes"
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
	pollPause       = 100 * time.Millisecond
)

var errTTLTooShort = errorf(context.DeadlineExceeded,
	"the cluster answers too slowly to keep the lock with its TTL; choose a longer TTL")

// A LockOption describes a [Lock].
type LockOption func(*Lock)

// LockTTL says how long the lock outlives a dead holder, 10 s by default. That should be several
// times as long as a failover.
func LockTTL(ttl time.Duration) LockOption { return func(l *Lock) { l.ttl = ttl } }

// LockHolder names the holder, in 1 KiB at most. The lock's key stores the name, followed by a
// space and a random number.
func LockHolder(name string) LockOption { return func(l *Lock) { l.value = []byte(name) } }

// TryLock takes a lock, or fails with [ErrLockHeld]. The lock outlives ctx.
func (c *Client) TryLock(ctx context.Context, key string, options ...LockOption) (*Lock, error) {
	return c.acquire(ctx, key, options, (*Lock).take)
}

// Lock waits for a lock until ctx ends, through outages too. If somebody else holds the lock then,
// the error also matches [ErrLockHeld]. The lock outlives ctx. Waiters are not served in order.
func (c *Client) Lock(ctx context.Context, key string, options ...LockOption) (*Lock, error) {
	return c.acquire(ctx, key, options, (*Lock).await)
}

func (c *Client) acquire(ctx context.Context, key string, options []LockOption,
	how func(*Lock, context.Context) error) (*Lock, error) {
	l := &Lock{client: c, key: key, ttl: defaultLockTTL}
	for _, option := range options {
		option(l)
	}
	if size := len(l.value); size > mostHolderBytes {
		return nil, l.failed(
			invalid("the name of the holder is %d bytes, the limit is 1 KiB", size))
	}
	l.value = fmt.Appendf(l.value, " %016x", rand.Uint64())
	if err := how(l, ctx); err != nil {
		if l.mayLinger {
			go l.deleteKey(context.Background()) // If this fails too, the key expires.
		}
		return nil, err
	}
	l.keep(ctx)
	return l, nil
}

// take creates the lock's key. After an answer that has used up half of the TTL, it begins again.
func (l *Lock) take(ctx context.Context) error {
	for range mostLateAnswers {
		sentAt := uptime()
		version, err := l.run(ctx, "lock", Put(l.key, l.value, IfAbsent(), TTL(l.ttl)))
		if errors.Is(err, ErrConditionFailed) {
			return l.failed(ErrLockHeld)
		}
		if err != nil {
			l.mayLinger = l.mayLinger || as[*UnknownOutcomeError](err) != nil
			return err
		}
		if uptime()-sentAt < l.ttl/2 {
			l.token, l.version, l.sentAt = version, version, sentAt
			return nil
		}
		if err := l.giveBack(ctx, version); err != nil {
			return err
		}
	}
	return l.failed(errTTLTooShort)
}

func (l *Lock) failed(err error) error { return operation{name: "lock", key: l.key}.failed(err) }

func (l *Lock) run(ctx context.Context, name string, item Item) (version uint64, err error) {
	result, err := l.client.write(ctx, name, item)
	return result.GetVersion(), err
}

func (l *Lock) giveBack(ctx context.Context, version uint64) error {
	_, err := l.run(ctx, "lock", Delete(l.key, IfVersion(version)))
	if errors.Is(err, ErrConditionFailed) {
		return nil
	}
	return err
}

func (l *Lock) await(ctx context.Context) error {
	var obstacle error
	for {
		err := l.take(ctx)
		if !isWorthWaiting(err) {
			return err
		}
		if obstacle == nil || errors.Is(err, ErrLockHeld) || as[*RefusedError](err) != nil {
			obstacle = err // A timeout says less, because the end of the wait may be its cause.
		}
		if !errors.Is(err, ErrLockHeld) {
			l.client.sleep(ctx, jitter(pollPause))
		}
		err = l.awaitAbsence(ctx, &obstacle)
		if ctx.Err() != nil {
			return errorf(ctx.Err(), "%w; the wait is over (%v)", obstacle, ctx.Err())
		}
		if err != nil && !isWorthWaiting(err) {
			return err
		}
	}
}

func isWorthWaiting(err error) bool {
	return errors.Is(err, ErrLockHeld) || isOutage(err) && !errors.Is(err, errTTLTooShort)
}

// awaitAbsence returns when the key may be absent, and keeps what it has waited for in obstacle. It
// reads, because even a put whose condition fails is written to the log.
func (l *Lock) awaitAbsence(ctx context.Context, obstacle *error) error {
	watching, stop := context.WithCancel(ctx)
	defer stop()
	var holder Event
	watch := WatchOptions{Key: l.key, OnOutage: func(err error) {
		if *obstacle = err; hasReason(err, ReasonOverloaded) {
			stop()
		}
	}}
	for update, err := range l.client.Watch(watching, watch) {
		if hasReason(err, ReasonNodeTooOld) || watching.Err() != nil {
			break
		}
		if len(update.Events) > 0 {
			holder = update.Events[len(update.Events)-1]
		}
		hasExpired := !holder.ExpiresAt.IsZero() && !holder.ExpiresAt.After(update.AsOf)
		switch {
		case err != nil:
			return err
		case !update.CaughtUp:
		case holder.Kind != EventPut || hasExpired:
			return nil
		case bytes.Equal(holder.Value, l.value): // From a put whose outcome was unknown.
			return l.giveBack(ctx, holder.Version)
		default:
			*obstacle = l.failed(ErrLockHeld)
		}
	}
	return l.poll(ctx)
}

func (l *Lock) poll(ctx context.Context) error {
	for {
		l.client.sleep(ctx, jitter(pollPause))
		switch holder, err := l.client.Get(ctx, l.key); {
		case err == ErrNotFound:
			return nil
		case err != nil:
			return err
		case bytes.Equal(holder.Value, l.value):
			return l.giveBack(ctx, holder.Version)
		}
	}
}
