package kvd

import (
	"bytes"
	"context"
	"errors"
	"maps"
	"math"
	"slices"
	"sync/atomic"
	"time"
)

const never = math.MaxInt64

// A sessionGroup is the keys of a session in one partition. One batch writes them all, so they have
// one expiry time.
type sessionGroup struct {
	session *Session
	dueAt   atomic.Int64  // The uptime of the next renewal.
	turn    chan struct{} // Guards the rest.

	keys       map[string]*sessionKey
	sentAt     time.Duration // The uptime at which the last written batch was first sent.
	unanswered *sessionBatch
}

type sessionKey struct {
	value    []byte
	version  uint64
	isAbsent bool // It is taken to have expired.
}

type sessionBatch struct {
	items     []Item
	put       *Item // Nil in a renewal.
	sentAt    time.Duration
	requestID string // After an unknown outcome, unless the cluster has forgotten it.
}

func newSessionGroup(s *Session) *sessionGroup {
	g := &sessionGroup{session: s, turn: make(chan struct{}, 1), keys: map[string]*sessionKey{}}
	g.dueAt.Store(never)
	return g
}

// inTurn calls work once all earlier writes of the group are answered.
func (g *sessionGroup) inTurn(ctx context.Context, work func() error) error {
	const why = "an earlier write of the session has no answer yet; not written"
	select {
	case g.turn <- struct{}{}:
	case <-ctx.Done():
		return errorf(ctx.Err(), "%s (%v)", why, ctx.Err())
	}
	defer func() {
		g.dueAt.Store(g.nextRenewal())
		<-g.turn
	}()
	if err := g.settle(ctx); as[*UnknownOutcomeError](err) != nil {
		if cause := g.session.client.interrupted(ctx); cause != nil {
			return errorf(cause, "%s (%v)", why, cause)
		}
		return errorf(context.DeadlineExceeded, why)
	} else if err != nil {
		return err
	}
	return work()
}

func (g *sessionGroup) nextRenewal() int64 {
	if g.unanswered != nil {
		return 0
	} else if len(g.keys) == 0 {
		return never
	}
	return int64(g.sentAt + g.session.ttl/3)
}

// write renews or restores all keys, together with a put if there is one.
func (g *sessionGroup) write(ctx context.Context, name string, put *Item) error {
	for put != nil || len(g.keys) > 0 {
		if put != nil {
			if err := g.session.admit(put.key, g.valueAfter(*put), g); err != nil {
				return err
			}
		}
		err := g.send(ctx, name, g.newBatch(put))
		if unknown := as[*UnknownOutcomeError](err); unknown != nil {
			unknown.RequestID = "" // Only the session may repeat it.
			return unknown
		} else if !errors.Is(err, ErrConditionFailed) {
			return err
		}
	}
	return nil
}

func (g *sessionGroup) newBatch(put *Item) *sessionBatch {
	batch, ttl := &sessionBatch{put: put, sentAt: uptime()}, TTL(g.session.ttl)
	if put != nil {
		batch.items = []Item{*put}
	}
	for key, held := range g.keys {
		switch {
		case put != nil && key == put.key:
		case !held.isAbsent:
			batch.items = append(batch.items, Touch(key, IfVersion(held.version), ttl))
		default:
			batch.items = append(batch.items, Put(key, held.value, IfVersion(0), ttl))
		}
	}
	return batch
}

// send sends a batch, or repeats it, and takes note of its outcome.
func (g *sessionGroup) send(ctx context.Context, name string, batch *sessionBatch) error {
	var repeat WriteOption
	if batch.requestID != "" {
		repeat = WithRequestID(batch.requestID)
	}
	version, err := g.session.client.batch(ctx, name, batch.items, []WriteOption{repeat})
	unknown, failed := as[*UnknownOutcomeError](err), as[*ConditionError](err)
	switch {
	case err == nil:
		for _, item := range batch.items {
			g.onWritten(batch, item, version)
		}
	case failed != nil:
		g.onFailed(failed)
	case unknown != nil:
		g.unanswered, batch.requestID = batch, unknown.RequestID
		return err
	case repeat != nil: // A refusal of the repetition says nothing about the first attempt.
		return err
	}
	g.finish(batch)
	return err
}

func (g *sessionGroup) finish(batch *sessionBatch) {
	g.unanswered = nil
	if batch.put != nil {
		g.recount(batch.put.key)
	}
}

func (g *sessionGroup) onWritten(batch *sessionBatch, item Item, version uint64) {
	g.sentAt = batch.sentAt
	if held := g.keys[item.key]; held != nil && held.isAbsent {
		g.session.tell(g.session.options.OnRestored, item.key)
	}
	g.keys[item.key] = &sessionKey{value: g.valueAfter(item), version: version}
}

func (g *sessionGroup) valueAfter(item Item) []byte {
	if put := item.write.GetPut(); put != nil {
		return put.Value
	}
	return g.keys[item.key].value
}

// onFailed tells a key that has expired from one that somebody else has written or deleted.
func (g *sessionGroup) onFailed(failed *ConditionError) {
	switch held := g.keys[failed.Key]; {
	case held != nil && held.version == failed.ActualVersion:
		held.isAbsent = false
	case failed.ActualVersion == 0 && uptime()-g.sentAt >= g.session.ttl/10*9:
		for _, held := range g.keys {
			held.isAbsent = true
		}
	default:
		g.drop(failed.Key)
		g.session.tell(g.session.options.OnDropped, failed.Key)
	}
}

func (g *sessionGroup) drop(key string) {
	delete(g.keys, key)
	g.recount(key)
}

// recount tells the session what a key has after a write.
func (g *sessionGroup) recount(key string) {
	g.session.mu.Lock()
	defer g.session.mu.Unlock()
	if held := g.keys[key]; held != nil {
		g.session.homes[key] = sessionHome{g, len(key) + len(held.value)}
	} else {
		delete(g.session.homes, key)
	}
}

// settle repeats a batch of unknown outcome. If the cluster has forgotten or refuses that, it reads
// the keys if it may, and adopts those with the values of the batch.
func (g *sessionGroup) settle(ctx context.Context) error {
	batch := g.unanswered
	if batch == nil {
		return nil
	}
	if batch.requestID != "" {
		err := g.send(ctx, renewal, batch)
		if g.unanswered == nil {
			return nil
		} else if batch.requestID != "" && as[*RefusedError](err) == nil {
			return err
		}
	}
	var keys []string
	for _, item := range batch.items {
		keys = append(keys, item.key)
	}
	entries, err := getEach(keys, func(key string) (Entry, error) {
		return g.session.client.get(ctx, key)
	})
	if err != nil && !hasReason(err, ReasonPermissionDenied, ReasonKeyTooLarge) {
		return err
	}
	for _, item := range batch.items {
		entry, held := entries[item.key], g.keys[item.key]
		isNew := !entry.ExpiresAt.IsZero() && (held == nil || held.version != entry.Version)
		if isNew && !entry.HasParts && bytes.Equal(entry.Value, g.valueAfter(item)) {
			g.onWritten(batch, item, entry.Version)
		}
	}
	g.finish(batch)
	return nil
}

// remove gives up keys, and deletes those that nobody else has written.
func (g *sessionGroup) remove(ctx context.Context, keys []string) error {
	deletions := map[string]Item{}
	for _, key := range keys {
		if held := g.keys[key]; held != nil {
			deletions[key] = Delete(key, IfVersion(held.version))
			g.drop(key)
		}
	}
	for len(deletions) > 0 {
		_, err := g.session.client.Batch(ctx, slices.Collect(maps.Values(deletions)))
		failed := as[*ConditionError](err)
		if failed == nil {
			return err
		}
		delete(deletions, failed.Key)
	}
	return nil
}
