package kvd

import (
	"bytes"
	"context"
	"errors"
	"iter"
	"runtime"
	"slices"
	"time"

	"google.golang.org/grpc/status"

	"git.example.org/kvd.git/client/go/internal/pb"
)

// A Snapshot has the keys of some ranges as they were at one moment, for several calls that must
// show the same state. If it has one range, the zero [Range] stands for that. Its reads fail with
// [ReasonNotFound] once it is lost: it was released, is a day old, was neither read nor renewed for
// a minute, or all replicas of a partition have restarted. It is safe for concurrent use.
type Snapshot struct {
	client *Client
	token  []byte
	ranges []Range
	owned  *ownedSnapshot // Nil if it was opened by its token.
}

// Snapshot keeps 1 to 16 ranges as they are at one moment during the call. It outlives ctx. The
// client renews it until it is closed, detached or garbage collected.
func (c *Client) Snapshot(ctx context.Context, ranges ...Range) (*Snapshot, error) {
	owned, err := c.takeSnapshot(ctx, ranges, true)
	if err != nil {
		return nil, err
	}
	owned.keepAlive(context.Background())
	s := c.OpenSnapshot(owned.token, ranges...)
	s.owned = owned
	// A forgotten snapshot is not released, because its token may be in use elsewhere.
	runtime.AddCleanup(s, func(owned *ownedSnapshot) { owned.detach() }, owned)
	return s, nil
}

// OpenSnapshot returns the snapshot of a [Snapshot.Token] of any client, without owning it. The
// ranges only say what the zero Range stands for. A wrong token fails the first read.
func (c *Client) OpenSnapshot(token []byte, ranges ...Range) *Snapshot {
	return &Snapshot{client: c, token: append([]byte{}, token...), ranges: slices.Clone(ranges)}
}

// Token is for [Client.OpenSnapshot].
func (s *Snapshot) Token() []byte { return bytes.Clone(s.token) }

// Detach returns the token, and leaves the snapshot to expire a minute after its last use.
func (s *Snapshot) Detach() []byte {
	if s.owned != nil {
		s.owned.detach()
	}
	return s.Token()
}

// Close releases a snapshot that is owned, in half a second at most. The error is always nil,
// because the nodes drop an idle snapshot by themselves. Closing twice is a no-op.
func (s *Snapshot) Close() error {
	if s.owned != nil {
		s.owned.release(context.Background())
	}
	return nil
}

// Scan is like [Client.Scan], within the ranges of the snapshot.
func (s *Snapshot) Scan(ctx context.Context, r Range,
	options ...ReadOption) iter.Seq2[Entry, error] {
	return func(yield func(Entry, error) bool) {
		defer runtime.KeepAlive(s) // The renewals must last as long as the loop.
		s.client.scan(ctx, s.token, s.orOwn(r), options)(yield)
	}
}

// ScanPage is like [Client.ScanPage], within the ranges of the snapshot.
func (s *Snapshot) ScanPage(ctx context.Context, r Range, limit int, cursor []byte,
	options ...ReadOption) (Page, error) {
	defer runtime.KeepAlive(s)
	return s.client.scanPage(ctx, s.token, s.orOwn(r), limit, cursor, options)
}

// Count is like [Client.Count], within the ranges of the snapshot.
func (s *Snapshot) Count(ctx context.Context, r Range, options ...ReadOption) (int64, error) {
	defer runtime.KeepAlive(s)
	return s.client.count(ctx, s.token, s.orOwn(r), options)
}

func (s *Snapshot) orOwn(r Range) Range {
	if r == (Range{}) && len(s.ranges) == 1 {
		return s.ranges[0]
	}
	return r
}

// A snapshotCall is the one operation that no pipeline carries.
type snapshotCall struct {
	request  pb.SnapshotRequest
	response pb.SnapshotResponse
}

func (s *snapshotCall) try(ctx context.Context, at *connection, limit time.Duration,
	deadline time.Time) error {
	hasTimeLeft := time.Until(deadline) > limit
	attempt, cancel := context.WithTimeout(ctx, min(limit, time.Until(deadline)))
	defer cancel()
	err := at.grpc.Invoke(attempt, "/kvd.v1.KV/Snapshot", &s.request, &s.response)
	if err == nil {
		return nil
	}
	err = translate(status.Convert(err), at.address)
	if cannotServe(err) {
		at.avoid()
	} else if errors.Is(err, errSilent) && hasTimeLeft {
		at.avoid()
		at.pipeline.retire()
	}
	return err
}
