package kvd

import (
	"bytes"
	"context"
	"errors"
	"maps"
	"math"
	"sync/atomic"
	"time"

	"git.example.org/kvd.git/client/go/internal/pb"
)

const never = math.MaxInt64

// A sessionGroup is the keys of a session in one partition. One batch renews them all.
// tests/clients/rules.md has the rules, under "Sessions".
type sessionGroup struct {
	session *Session
	dueAt   atomic.Int64  // The uptime of the next renewal.
	line    chan struct{} // The program's calls take this before turn.
	turn    chan struct{} // Guards the rest.

	keys       map[string]*sessionKey
	renewAt    time.Duration // The uptime at which the oldest write of a key is to be renewed.
	unanswered *sessionBatch
}

type sessionKey struct {
	value    []byte
	version  uint64
	sentAt   time.Duration // The uptime at which its last write was first sent.
	isAbsent bool          // It is taken to have expired.
	isClaim  bool          // Other clients may put the same value, so that proves nothing.
}

type sessionBatch struct {
	items     []Item
	isPut     bool // The only item is a put of the program. Otherwise this is a renewal.
	sentAt    time.Duration
	requestID string // After an unknown outcome, unless the cluster has forgotten it.
}

func newSessionGroup(s *Session) *sessionGroup {
	g := &sessionGroup{session: s, line: make(chan struct{}, 1), turn: make(chan struct{}, 1),
		keys: map[string]*sessionKey{}, renewAt: never}
	g.dueAt.Store(never)
	return g
}

const whyNotInTurn = "an earlier write of the session has no answer yet; not written"

func enter(ctx context.Context, gate chan<- struct{}) error {
	select {
	case gate <- struct{}{}:
		return nil
	case <-ctx.Done():
		return errorf(ctx.Err(), "%s (%v)", whyNotInTurn, ctx.Err())
	}
}

// inLine is like inTurn, but lets a renewal pass. However many calls of the program are waiting, at
// most one of them is ahead of it.
func (g *sessionGroup) inLine(ctx context.Context, work func() error) error {
	if err := enter(ctx, g.line); err != nil {
		return err
	}
	defer func() { <-g.line }()
	return g.inTurn(ctx, work)
}

// inTurn calls work once all earlier writes of the group are answered.
func (g *sessionGroup) inTurn(ctx context.Context, work func() error) error {
	if err := enter(ctx, g.turn); err != nil {
		return err
	}
	defer func() {
		g.dueAt.Store(g.nextRenewal())
		<-g.turn
	}()
	if err := g.settle(ctx); as[*UnknownOutcomeError](err) != nil {
		if cause := g.session.client.interrupted(ctx); cause != nil {
			return errorf(cause, "%s (%v)", whyNotInTurn, cause)
		}
		return errorf(context.DeadlineExceeded, whyNotInTurn)
	} else if err != nil {
		return err
	}
	return work()
}

func (g *sessionGroup) nextRenewal() int64 {
	if g.unanswered != nil {
		return 0
	}
	return int64(g.renewAt)
}

// put writes one key, and leaves the others alone.
func (g *sessionGroup) put(ctx context.Context, put Item) error {
	if err := g.session.admit(put.key, put.value(), g); err != nil {
		return err
	}
	err := g.send(ctx, "batch", &sessionBatch{items: []Item{put}, isPut: true, sentAt: uptime()})
	if unknown := as[*UnknownOutcomeError](err); unknown != nil {
		unknown.RequestID = "" // Only the session may repeat it.
		if put.hasCondition() {
			unknown.advice = "free the key with Session.Delete, and claim it again"
		}
		return unknown
	}
	return err
}

// renew renews or restores all keys, if that is due.
func (g *sessionGroup) renew(ctx context.Context) error {
	mayRead, hasPresumed := true, false
	for uptime() >= g.renewAt {
		err := g.send(ctx, renewal, g.newRenewal())
		failed := as[*ConditionError](err)
		if failed == nil {
			return err
		}
		g.judge(failed.Key, failed.ActualVersion, uptime())
		if mayRead {
			if err = g.judgeAll(ctx); err != nil && !isRefusedForGood(err) {
				return err
			}
			mayRead = err == nil
		}
		if held := g.keys[failed.Key]; !mayRead && !hasPresumed && held != nil && held.isAbsent {
			g.presumeExpiry()
			hasPresumed = true
		}
	}
	return nil
}

func isRefusedForGood(err error) bool { return as[*RefusedError](err) != nil && !isOutage(err) }

func (g *sessionGroup) newRenewal() *sessionBatch {
	batch, ttl := &sessionBatch{sentAt: uptime()}, TTL(g.session.ttl)
	for key, held := range g.keys {
		if held.isAbsent {
			batch.items = append(batch.items, Put(key, held.value, IfVersion(0), ttl))
		} else {
			batch.items = append(batch.items, Touch(key, IfVersion(held.version), ttl))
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
	switch unknown := as[*UnknownOutcomeError](err); {
	case err == nil:
		if !batch.isPut {
			g.renewAt = never
		}
		for _, item := range batch.items {
			g.onWritten(batch, item, version)
		}
	case unknown != nil:
		g.unanswered, batch.requestID = batch, unknown.RequestID
		return err
	case repeat != nil && !errors.Is(err, ErrConditionFailed):
		return err // A refusal of the repetition says nothing about the first attempt.
	}
	g.finish(batch)
	return err
}

func (g *sessionGroup) finish(batch *sessionBatch) {
	g.unanswered = nil
	if batch.isPut {
		g.recount(batch.items[0].key)
	}
}

func (g *sessionGroup) onWritten(batch *sessionBatch, item Item, version uint64) {
	if held := g.keys[item.key]; held != nil && held.isAbsent {
		g.session.tell(g.session.options.OnRestored, item.key)
	}
	written := g.after(batch, item)
	written.version, written.sentAt = version, batch.sentAt
	g.keys[item.key], g.renewAt = &written, min(g.renewAt, batch.sentAt+g.session.ttl/3)
}

// after returns the value that an item leaves, and whether the key is then a claim.
func (g *sessionGroup) after(batch *sessionBatch, item Item) sessionKey {
	if batch.isPut {
		return sessionKey{value: item.value(), isClaim: item.hasCondition()}
	}
	return sessionKey{value: g.keys[item.key].value, isClaim: g.keys[item.key].isClaim}
}

// judge tells a key that has expired from one that somebody else has written or deleted. The key
// had this version at or before the uptime now.
func (g *sessionGroup) judge(key string, version uint64, now time.Duration) {
	switch held := g.keys[key]; {
	case held == nil:
	case held.version == version:
		held.isAbsent = false
	case version == 0 && g.mayHaveExpired(held, now):
		held.isAbsent = true
	default:
		g.drop(key)
		g.session.tell(g.session.options.OnDropped, key)
	}
}

func (g *sessionGroup) mayHaveExpired(held *sessionKey, now time.Duration) bool {
	return now-held.sentAt >= g.session.ttl/10*9
}

// judgeAll reads all keys at once, because the answer to a batch names only one failed condition.
func (g *sessionGroup) judgeAll(ctx context.Context) error {
	versions, err := g.readVersions(ctx, keysOf(g.keys))
	now := uptime()
	for key, version := range versions {
		g.judge(key, version, now)
	}
	return err
}

// presumeExpiry saves a client that may not read one failed batch for each expired key.
func (g *sessionGroup) presumeExpiry() {
	now := uptime()
	for _, held := range g.keys {
		held.isAbsent = held.isAbsent || g.mayHaveExpired(held, now)
	}
}

// readVersions returns 0 for an absent key, and no version at all after an error.
func (g *sessionGroup) readVersions(ctx context.Context, keys []string) (map[string]uint64, error) {
	response, err := g.session.client.read(ctx, keys, &pb.ReadRequest{OmitValues: true})
	versions := map[string]uint64{}
	for i, value := range response.GetValues() {
		versions[keys[i]] = value.Version
	}
	return versions, err
}

func (g *sessionGroup) drop(key string) {
	if delete(g.keys, key); len(g.keys) == 0 {
		g.renewAt = never
	}
	g.recount(key)
}

// recount tells the session what a key has after a write.
func (g *sessionGroup) recount(key string) {
	s := g.session
	s.mu.Lock()
	defer s.mu.Unlock()
	s.bytes -= s.homes[key].bytes
	if held := g.keys[key]; held != nil {
		s.homes[key] = sessionHome{g, len(key) + len(held.value)}
		s.bytes += s.homes[key].bytes
	} else {
		delete(s.homes, key)
	}
}

// settle repeats a batch of unknown outcome. If the cluster has forgotten or refuses that, it reads
// the keys if it may, and adopts those with the values of the batch. It never adopts a claim.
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
		if !g.after(batch, item).isClaim {
			keys = append(keys, item.key)
		}
	}
	entries, err := g.session.client.getEach(ctx, keys, nil)
	if err != nil && !hasReason(err, ReasonPermissionDenied, ReasonKeyTooLarge) {
		return err
	}
	for _, item := range batch.items {
		entry, held := entries[item.key], g.keys[item.key]
		isNew := !entry.ExpiresAt.IsZero() && (held == nil || held.version != entry.Version)
		if isNew && !entry.HasParts && bytes.Equal(entry.Value, g.after(batch, item).value) {
			g.onWritten(batch, item, entry.Version)
		}
	}
	g.finish(batch)
	return nil
}

// remove gives up keys, and deletes those that nobody else has written.
func (g *sessionGroup) remove(ctx context.Context, keys []string) error {
	own := map[string]uint64{} // The version of each key that is still to be deleted.
	for _, key := range keys {
		if held := g.keys[key]; held != nil {
			own[key] = held.version
			g.drop(key)
		}
	}
	for mayRead := true; len(own) > 0; {
		var deletions []Item
		for key, version := range own {
			deletions = append(deletions, Delete(key, IfVersion(version)))
		}
		_, err := g.session.client.Batch(ctx, deletions)
		failed := as[*ConditionError](err)
		if failed == nil {
			return err
		}
		if delete(own, failed.Key); mayRead {
			versions, err := g.readVersions(ctx, keysOf(own))
			mayRead = err == nil
			maps.DeleteFunc(own, func(key string, version uint64) bool {
				return mayRead && versions[key] != version
			})
		}
	}
	return nil
}
