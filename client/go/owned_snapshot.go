package kvd

import (
	"context"
	"sync/atomic"
	"time"

	"git.example.org/kvd.git/client/go/internal/pb"
)

const (
	longestRelease = 500 * time.Millisecond

	// Nodes drop a snapshot after an idle minute, so two renewals in a row may fail.
	snapshotRenewalInterval = 20 * time.Second
	snapshotRenewalTimeout  = 5 * time.Second
)

// An ownedSnapshot is a snapshot that this client has taken, and has to release. It is safe for
// concurrent use.
type ownedSnapshot struct {
	client       *Client
	token        []byte
	isDetached   atomic.Bool
	stopRenewals context.CancelFunc // Nil unless keepAlive was called.
}

func (c *Client) takeSnapshot(ctx context.Context, ranges []Range, isReplicated bool) (
	*ownedSnapshot, error) {
	op := operation{name: "snapshot",
		snapshot: &snapshotCall{request: pb.SnapshotRequest{Replicated: isReplicated}}}
	for _, r := range ranges {
		if err := r.check(); err != nil {
			return nil, op.failed(err)
		}
		op.snapshot.request.Ranges = append(op.snapshot.request.Ranges, r.encode())
	}
	if _, err := c.run(ctx, op); err != nil {
		return nil, err
	}
	return &ownedSnapshot{client: c, token: op.snapshot.response.Token}, nil
}

// keepAlive starts a goroutine that renews the snapshot until it is detached or released, ctx ends,
// or the client is closed. Call it before the snapshot is shared.
func (s *ownedSnapshot) keepAlive(ctx context.Context) {
	ctx, s.stopRenewals = context.WithCancel(ctx)
	go func() {
		for pause := s.client.renewSnapshotsEvery; ; {
			if s.client.sleep(ctx, pause); s.client.interrupted(ctx) != nil {
				return
			}
			// Only a cluster below feature level 11 refuses a renewal, and it may be upgraded.
			err := s.send(ctx, snapshotRenewalTimeout,
				&snapshotCall{request: pb.SnapshotRequest{Renew: s.token}})
			if pause = s.client.renewSnapshotsEvery; isOutage(err) {
				pause = min(pause, time.Second)
			}
		}
	}()
}

// detach leaves the snapshot to expire. It returns false if it was detached or released already.
func (s *ownedSnapshot) detach() bool {
	if s.stopRenewals != nil {
		s.stopRenewals()
	}
	return !s.isDetached.Swap(true)
}

// release works even if ctx has ended. It ignores errors, because an idle snapshot expires.
func (s *ownedSnapshot) release(ctx context.Context) {
	if s.detach() {
		s.send(context.WithoutCancel(ctx), longestRelease,
			&snapshotCall{request: pb.SnapshotRequest{Release: s.token}})
	}
}

func (s *ownedSnapshot) send(ctx context.Context, timeout time.Duration, call *snapshotCall) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	_, err := s.client.run(ctx, operation{name: "snapshot", snapshot: call})
	return err
}

// isLost says whether a read from a snapshot has failed because no node has that state any more.
func isLost(err error) bool { return hasReason(err, ReasonNotFound) }

// A restartBudget lets a read start again after it has lost its snapshot. Unless the context has a
// deadline, it allows one timeout from the first loss, because a long read outlasts the timeout,
// which is for each request.
type restartBudget struct {
	client   *Client
	deadline time.Time // Zero before the first loss.
}

// awaitRestart pauses briefly, or returns false if the time is over.
func (b *restartBudget) awaitRestart(ctx context.Context) bool {
	if b.deadline.IsZero() {
		b.deadline = b.client.deadline(ctx)
	} else {
		b.client.sleep(ctx, jitter(longestPause))
	}
	return time.Now().Before(b.deadline)
}
