package kvd

import (
	"bytes"
	"context"
	"errors"
	"time"
)

const (
	pollPause = 100 * time.Millisecond
	mostLooks = 16
)

// await takes the lock after the earlier waiters of its client.
func (l *Lock) await(ctx context.Context) error {
	if err := l.client.interrupted(ctx); err != nil {
		return l.failed(err)
	}
	defer l.client.nodes.warnIfUnreached().Stop()
	q := l.client.lockQueues.join(l.key)
	err := q.atFront(ctx, l)
	if err == nil {
		go func() { <-l.freed; l.client.lockQueues.leave(l.key) }()
		return nil
	}
	l.client.lockQueues.leave(l.key)
	if obstacle := q.obstacle.Load(); obstacle != nil && ctx.Err() != nil {
		return waitIsOver(ctx.Err(), *obstacle)
	}
	return err
}

// compete races with other clients until it has the lock.
func (l *Lock) compete(ctx context.Context, q *lockQueue, mayBeFree bool) error {
	for ; ; mayBeFree = false {
		if !mayBeFree && !l.lookWhileBusy(ctx, q) {
			err := l.awaitAbsence(ctx, q)
			if err != nil && (ctx.Err() != nil || !isWorthWaiting(err)) {
				return err
			}
		}
		q.giveWay(ctx)
		err := l.take(ctx)
		if !isWorthWaiting(err) {
			return err
		}
		isHeld := errors.Is(err, ErrLockHeld)
		if q.obstacle.Load() == nil || isHeld || as[*RefusedError](err) != nil {
			q.waitsFor(err) // A timeout says less, because the end of the wait may be its cause.
		}
		if isHeld {
			q.onLoss()
			l.pause(ctx, q.backOff(l.putTook))
		} else {
			l.client.sleep(ctx, jitter(pollPause))
		}
	}
}

// lookWhileBusy says whether a get has found the key absent. It goes on looking while the lock
// changes hands, because a crowd that watched would race at every release.
func (l *Lock) lookWhileBusy(ctx context.Context, q *lockQueue) (isFree bool) {
	var version uint64
	var changedAt time.Time
	for looks := 0; looks < mostLooks && q.losses > 0; looks++ {
		began := time.Now()
		holder, err := l.client.Get(ctx, l.key, OmitValues)
		if err != nil {
			return err == ErrNotFound
		}
		q.waitsFor(l.failed(ErrLockHeld))
		if holder.Version != version {
			version, changedAt = holder.Version, began
			q.onLoss()
		} else if began.Sub(changedAt) >= pollPause {
			return false
		}
		l.pause(ctx, q.backOff(max(l.putTook, time.Since(began))))
	}
	return false
}

// pause leaves a waiter most of its time, because the lock may be free.
func (l *Lock) pause(ctx context.Context, pause time.Duration) {
	l.client.sleep(ctx, min(pause, time.Until(l.client.deadline(ctx))/4))
}

func isWorthWaiting(err error) bool {
	return errors.Is(err, ErrLockHeld) || isOutage(err) && !errors.Is(err, errTTLTooShort)
}

// awaitAbsence returns when the key may be absent, and tells the queue what it waits for. It
// reads, because even a put whose condition fails is written to the log.
func (l *Lock) awaitAbsence(ctx context.Context, q *lockQueue) error {
	watching, stop := context.WithCancel(ctx)
	defer stop()
	var holder Event
	watch := WatchOptions{Key: l.key, Restarts: true, OnOutage: func(err error) {
		if q.waitsFor(err); hasReason(err, ReasonOverloaded) {
			stop()
		}
	}}
	for update, err := range l.client.Watch(watching, watch) {
		if errors.Is(err, ErrHasParts) || watching.Err() != nil {
			break
		}
		if len(update.Events) > 0 {
			holder = update.Events[len(update.Events)-1]
		}
		switch {
		case err != nil:
			return err
		case !update.CaughtUp:
		case holder.Kind != EventPut || holder.isExpiredAt(update.AsOf):
			return nil
		case bytes.Equal(holder.Value, l.value): // From a put whose outcome was unknown.
			return l.giveBack(ctx, holder.Version)
		default:
			q.waitsFor(l.failed(ErrLockHeld))
		}
	}
	return l.poll(ctx)
}

func (l *Lock) poll(ctx context.Context) error {
	defer l.client.calls.keepLearning()()
	for {
		l.client.sleep(ctx, jitter(pollPause))
		switch holder, err := l.client.get(ctx, l.key); {
		case err == ErrNotFound:
			return nil
		case err != nil:
			return err
		case bytes.Equal(holder.Value, l.value):
			return l.giveBack(ctx, holder.Version)
		}
	}
}
