package kvd

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"git.example.org/kvd.git/client/go/internal/pb"
)

var errSessionClosed = errorf(ErrClosed, "the session is closed; open a new one")

// SessionOptions has the callbacks of a [Session]. They are called one at a time, and may use it.
type SessionOptions struct {
	// OnDropped is called for a key that somebody else has written or deleted. The session no
	// longer has it.
	OnDropped func(key string)

	// OnRestored is called for a key that has expired during an outage, and was put again.
	OnRestored func(key string)
}

// A Session keeps up to 1000 keys and 4 MiB for as long as its process lives. It renews them after
// each third of its TTL, and those with one {tag} together. It is safe for concurrent use.
type Session struct {
	client    *Client
	ttl       time.Duration
	options   SessionOptions
	life      context.Context
	end       context.CancelFunc
	hasWarned atomic.Bool

	mu     sync.Mutex
	groups map[uint32]*sessionGroup // By partition.
	homes  map[string]sessionHome   // By key, also of a put that is not answered yet.
	bytes  int                      // The sum over all homes.
	told   chan struct{}            // Closed when the last callback has returned.
}

type sessionHome struct {
	group *sessionGroup
	bytes int
}

// Session opens a session, whose keys outlive a dead process by ttl. It does not connect.
func (c *Client) Session(ttl time.Duration, options SessionOptions) (*Session, error) {
	if err := errors.Join(checkTTL(ttl), c.interrupted(context.Background())); err != nil {
		return nil, during("session", err)
	}
	s := &Session{client: c, ttl: ttl, options: options, groups: map[uint32]*sessionGroup{},
		homes: map[string]sessionHome{}, told: make(chan struct{})}
	close(s.told)
	s.life, s.end = context.WithCancel(c.life)
	go s.keep()
	return s, nil
}

// Put sets a key, and makes it one of the session. After an [UnknownOutcomeError] the session
// finds out by itself whether it has the key.
func (s *Session) Put(ctx context.Context, key string, value []byte) error {
	return s.put(ctx, Put(key, value, TTL(s.ttl)))
}

// Claim is like [Session.Put], but writes the key only if it is absent, and says whether it did. A
// key that this session has already is not absent. A claim can be lost in an outage, so it does not
// replace a [Lock].
//
// After an [UnknownOutcomeError] the session may have the key. [Session.Delete] then frees it.
func (s *Session) Claim(ctx context.Context, key string, value []byte) (claimed bool, _ error) {
	err := s.put(ctx, Put(key, value, TTL(s.ttl), IfAbsent()))
	if errors.Is(err, ErrConditionFailed) {
		return false, nil
	}
	return err == nil, err
}

func (s *Session) put(ctx context.Context, put Item) error {
	ctx, cancel := context.WithDeadline(ctx, s.client.deadline(ctx))
	defer cancel()
	g, err := s.locate(ctx, put.key)
	if err == nil {
		err = g.inLine(ctx, func() error { return g.put(ctx, put) })
	}
	return operation{name: "session", key: put.key}.failed(err)
}

// Delete removes a key if it is still the session's.
func (s *Session) Delete(ctx context.Context, key string) error {
	ctx, cancel := context.WithDeadline(ctx, s.client.deadline(ctx))
	defer cancel()
	g, err := s.homeOf(key)
	if g != nil {
		err = g.inLine(ctx, func() error { return g.remove(ctx, []string{key}) })
	}
	return operation{name: "session", key: key}.failed(err)
}

// Close deletes the keys, and starts no further callback. After an error they stay until they
// expire, as they do if only the client is closed. Closing twice is a no-op.
func (s *Session) Close() (failure error) {
	s.mu.Lock()
	s.end()
	groups := s.groups
	s.groups = nil
	s.mu.Unlock()
	limit := min(max(s.ttl, time.Second), time.Until(s.client.deadline(s.life)))
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	results := make(chan error)
	for _, g := range groups {
		go func() {
			results <- g.inTurn(ctx, func() error { return g.remove(ctx, keysOf(g.keys)) })
		}()
	}
	for range groups {
		if err := <-results; failure == nil || as[*UnknownOutcomeError](err) != nil {
			failure = err
		}
	}
	return during("close the session", failure)
}

// homeOf returns nil unless the session has the key.
func (s *Session) homeOf(key string) (*sessionGroup, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.life.Err() != nil {
		return nil, errSessionClosed
	}
	if key == "" {
		return nil, errEmptyKey
	}
	return s.homes[key].group, nil
}

// locate returns the group for a key. Until the ring is known, a deletion that never writes tells
// the partition. Unlike a get, that needs no right to read.
func (s *Session) locate(ctx context.Context, key string) (*sessionGroup, error) {
	if g, err := s.homeOf(key); g != nil || err != nil {
		return g, err
	}
	partition, isKnown := s.client.nodes.routes.Load().partitionOf(key)
	if !isKnown {
		answer, err := s.client.run(ctx, operation{name: "put", key: key,
			request: &request{Request: &pb.PipelineRequest_Operation_Delete{
				Delete: &pb.DeleteRequest{Key: []byte(key), IfVersion: new(uint64)}}}})
		if err != nil {
			return nil, errors.Unwrap(err)
		}
		partition = answer.GetDelete().GetServed().GetPartition()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.life.Err() != nil {
		return nil, errSessionClosed
	}
	if s.groups[partition] == nil {
		s.groups[partition] = newSessionGroup(s)
	}
	return s.groups[partition], nil
}

// admit counts a key that is about to be put, with the larger of its old and its new value.
func (s *Session) admit(key string, value []byte, g *sessionGroup) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.life.Err() != nil {
		return errSessionClosed
	}
	old, isKnown := s.homes[key]
	bytes := max(old.bytes, len(key)+len(value))
	total := s.bytes + bytes - old.bytes
	if total > mostValueBytes || !isKnown && len(s.homes) >= mostItems {
		return invalid("a session has at most %d keys and 4 MiB; open another one", mostItems)
	}
	s.homes[key], s.bytes = sessionHome{g, bytes}, total
	return nil
}

// tell calls back in another goroutine, so that a slow callback delays no renewal.
func (s *Session) tell(callback func(string), key string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	earlier, told := s.told, make(chan struct{})
	s.told = told
	go func() {
		defer close(told)
		if <-earlier; callback != nil && s.life.Err() == nil {
			callback(key)
		}
	}()
}

// keep starts the renewals that are due, each partition on its own.
func (s *Session) keep() {
	defer s.client.calls.keepLearning()()
	for ; s.life.Err() == nil; s.client.sleep(s.life, min(s.ttl/12, longestNap)) {
		s.mu.Lock()
		groups := slices.Collect(maps.Values(s.groups))
		s.mu.Unlock()
		for _, g := range groups {
			if due := g.dueAt.Load(); due <= int64(uptime()) && g.dueAt.CompareAndSwap(due, never) {
				go s.renew(g)
			}
		}
		if at := s.client.calls.current.Load(); at != nil {
			s.client.renewals.dial(at.node) // Ahead of time, because no renewal waits for it.
		}
	}
}

func (s *Session) renew(g *sessionGroup) {
	ctx, cancel := context.WithTimeout(s.life, max(s.ttl, time.Second))
	defer cancel()
	err := g.inTurn(ctx, func() error { return g.renew(ctx) })
	if err == nil {
		s.hasWarned.Store(false)
	} else if as[*RefusedError](err) != nil && !isOutage(err) && !s.hasWarned.Swap(true) {
		slog.Warn("kvd: a session cannot renew its keys, and goes on trying", "cause", err)
	}
}
