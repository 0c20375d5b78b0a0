package kvd

import (
	"bytes"
	"context"
	"errors"
	"iter"
	"slices"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/status"

	"git.example.org/kvd.git/client/go/internal/pb"
)

const longestRelease = 500 * time.Millisecond

// A Snapshot has the keys of some ranges as they were at one moment. If it has one range, the zero
// [Range] stands for that. Its reads fail with [ReasonNotFound] once it is lost: it was released,
// is a minute idle or ten minutes old, or an owner has changed. It is safe for concurrent use.
type Snapshot struct {
	client  *Client
	token   []byte
	ranges  []Range
	isOwned atomic.Bool
}

// Snapshot keeps 1 to 16 ranges as they are at one moment during the call. It outlives ctx.
func (c *Client) Snapshot(ctx context.Context, ranges ...Range) (*Snapshot, error) {
	op := operation{name: "snapshot", snapshot: &snapshotCall{}}
	for _, r := range ranges {
		if err := r.check(); err != nil {
			return nil, op.failed(err)
		}
		op.snapshot.request.Ranges = append(op.snapshot.request.Ranges, r.encode())
	}
	if _, err := c.run(ctx, op); err != nil {
		return nil, err
	}
	s := c.OpenSnapshot(op.snapshot.response.Token, ranges...)
	s.isOwned.Store(true)
	return s, nil
}

// OpenSnapshot returns the snapshot of a [Snapshot.Token] of any client, without owning it. The
// ranges only say what the zero Range stands for. A wrong token fails the first read.
func (c *Client) OpenSnapshot(token []byte, ranges ...Range) *Snapshot {
	return &Snapshot{client: c, token: append([]byte{}, token...), ranges: slices.Clone(ranges)}
}

// Token is for [Client.OpenSnapshot].
func (s *Snapshot) Token() []byte { return bytes.Clone(s.token) }

// Detach gives up the snapshot without releasing it, and returns its token.
func (s *Snapshot) Detach() []byte {
	s.isOwned.Store(false)
	return s.Token()
}

// Close releases a snapshot that is owned, in half a second at most. The error is always nil,
// because the nodes drop an idle snapshot by themselves. Closing twice is a no-op.
func (s *Snapshot) Close() error {
	if s.isOwned.Swap(false) {
		ctx, cancel := context.WithTimeout(context.Background(), longestRelease)
		defer cancel()
		s.client.run(ctx, operation{name: "snapshot",
			snapshot: &snapshotCall{request: pb.SnapshotRequest{Release: s.token}}})
	}
	return nil
}

// Scan is like [Client.Scan], within the ranges of the snapshot.
func (s *Snapshot) Scan(ctx context.Context, r Range,
	options ...ReadOption) iter.Seq2[Entry, error] {
	return s.client.scan(ctx, s.token, s.orOwn(r), options)
}

// ScanPage is like [Client.ScanPage], within the ranges of the snapshot.
func (s *Snapshot) ScanPage(ctx context.Context, r Range, limit int, cursor []byte,
	options ...ReadOption) (Page, error) {
	return s.client.scanPage(ctx, s.token, s.orOwn(r), limit, cursor, options)
}

// Count is like [Client.Count], within the ranges of the snapshot.
func (s *Snapshot) Count(ctx context.Context, r Range, options ...ReadOption) (int64, error) {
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
