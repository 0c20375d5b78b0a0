// Package kvd is the client of kvd, a replicated key-value store.
//
// A call is retried, at other nodes too, until it is answered or its time is over. A write is
// applied at most once, however often it is sent. If a write fails with an [UnknownOutcomeError],
// it may have been applied. After any other error it was not.
//
// Keys are strings of any bytes. A call has until the deadline of its context, or [Options].Timeout
// if the context has none.
package kvd

import (
	"context"
	"sync"
	"sync/atomic"
	"time"
)

// A Client calls one cluster. It is safe for concurrent use, and concurrent calls share messages,
// so a program needs only one.
type Client struct {
	timeout    time.Duration // Negative: no limit.
	life       context.Context
	end        context.CancelFunc
	ids        requestIDs
	nodes      *nodes
	calls      *pool
	renewals   *pool // Keeps the renewals of locks from waiting behind other calls.
	hot        hotKeys
	hotRanges  hotKeys // It has the first key of each range.
	lockQueues lockQueues
	onAttempt  func(context.Context, Attempt)

	acceptsParts        bool
	renewSnapshotsEvery time.Duration
	longFirstPagesUntil atomic.Int64 // An uptime. See longFirstPagesFor.

	mu      sync.Mutex
	watches map[*pool]int // How many watches use each pool.
}

// Open checks the options and reads the TLS files. It does not connect, so a program can start
// during an outage. The client outlives ctx.
func Open(ctx context.Context, options Options) (*Client, error) {
	if err := ctx.Err(); err != nil {
		return nil, during("open", err)
	}
	options, err := options.complete()
	if err != nil {
		return nil, during("open", err)
	}
	nodes, err := newNodes(options)
	if err != nil {
		return nil, during("open", err)
	}
	c := &Client{timeout: options.Timeout, nodes: nodes, watches: map[*pool]int{},
		onAttempt: options.OnAttempt, acceptsParts: options.AcceptParts,
		renewSnapshotsEvery: snapshotRenewalInterval}
	c.hot.until, c.hotRanges.until = map[string]time.Time{}, map[string]time.Time{}
	c.lockQueues.byKey = map[string]*lockQueue{}
	c.life, c.end = context.WithCancel(context.Background())
	c.calls, c.renewals = newPool(c.life, nodes), newPool(c.life, nodes)
	return c, nil
}

// Close ends all calls, watches and mirrors. Locks count as lost. Their keys, and those of
// sessions, stay until they expire, as do snapshots. Closing twice is a no-op. The error is always
// nil.
func (c *Client) Close() error {
	c.end()
	return nil
}

// interrupted says why a call must not go on, or returns nil.
func (c *Client) interrupted(ctx context.Context) error {
	if c.life.Err() != nil {
		return ErrClosed
	}
	return ctx.Err()
}

// deadline returns when a call that begins now must end.
func (c *Client) deadline(ctx context.Context) time.Time {
	if deadline, ok := ctx.Deadline(); ok {
		return deadline
	}
	if c.timeout < 0 {
		return time.Now().Add(century)
	}
	return time.Now().Add(c.timeout)
}

// sleep returns early if the call is interrupted.
func (c *Client) sleep(ctx context.Context, pause time.Duration) {
	if pause <= 0 {
		return
	}
	select {
	case <-time.After(pause):
	case <-ctx.Done():
	case <-c.life.Done():
	}
}
