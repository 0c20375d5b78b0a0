// The conformance suite checks which requests a scan makes. These tests check how long its snapshot
// lasts. They ask for Atomic(true), so that they mean the same at every feature level.

package kvd

import (
	"context"
	"fmt"
	"iter"
	"runtime"
	"strings"
	"testing"
	"time"

	"git.example.org/kvd.git/client/go/internal/pb"
)

const keysOfLongRange = 12

// openWithLongRange returns a range that exceeds the read-ahead.
func openWithLongRange(t *testing.T) (*Client, Range) {
	c, prefix := open(t)
	for i := range keysOfLongRange {
		must(c.Put(ctx, fmt.Sprint(prefix, i), make([]byte, 700<<10)))
	}
	t.Cleanup(func() { c.DeletePrefix(ctx, prefix) })
	return c, Range{Prefix: prefix}
}

func isRenewing() bool {
	stacks := make([]byte, 1<<20)
	return strings.Contains(string(stacks[:runtime.Stack(stacks, true)]), "keepAlive")
}

func awaitEndOfRenewals(t *testing.T) {
	t.Helper()
	eventually(t, "no goroutine renews a snapshot", func() bool { return !isRenewing() })
}

func TestALongScanShowsTheStateOfItsStart(t *testing.T) {
	c, keys := openWithLongRange(t)
	scanned := 0
	for entry, err := range c.Scan(ctx, keys, Atomic(true), Reverse) {
		equal(t, len(must(entry, err).Value), 700<<10)
		if scanned++; scanned == 1 {
			equal(t, must(c.DeletePrefix(ctx, keys.Prefix, Atomic(false))), keysOfLongRange)
		}
	}
	equal(t, scanned, keysOfLongRange)
	awaitEndOfRenewals(t)
}

func TestTheRenewalsOfAScanEndHoweverItsLoopIsLeft(t *testing.T) {
	c, keys := openWithLongRange(t)
	for range c.Scan(ctx, keys, Atomic(true)) {
		equal(t, isRenewing(), true)
		break
	}
	awaitEndOfRenewals(t)

	func() {
		defer func() { equal(t, recover(), "in the loop") }()
		for range c.Scan(ctx, keys, Atomic(true)) {
			panic("in the loop")
		}
	}()
	awaitEndOfRenewals(t)

	short, cancel := context.WithCancel(ctx)
	next, stop := iter.Pull2(c.Scan(short, keys, Atomic(true)))
	defer stop()
	next()
	equal(t, isRenewing(), true)
	cancel()
	awaitEndOfRenewals(t)
}

func TestASnapshotIsRenewedUntilItIsDetachedOrDropped(t *testing.T) {
	calls := make(chan Attempt, 3) // For the call that takes it, and for two renewals.
	c := must(Open(ctx, Options{Timeout: patience, OnAttempt: func(_ context.Context, a Attempt) {
		select {
		case calls <- a:
		default:
		}
	}}))
	defer c.Close()
	c.renewSnapshotsEvery = 10 * time.Millisecond
	keys := Range{Prefix: "{renewed}"}
	snapshot := must(c.Snapshot(ctx, keys))
	eventually(t, "it is renewed", func() bool { return len(calls) == cap(calls) })
	snapshot.Detach()
	awaitEndOfRenewals(t)

	token := must(c.Snapshot(ctx, keys)).Token()
	eventually(t, "a dropped one is not renewed", func() bool {
		runtime.GC()
		return !isRenewing()
	})
	equal(t, must(c.OpenSnapshot(token).Count(ctx, keys)), 0)
}

func TestAReadInPiecesThatDoNotFitIsNoAnswer(t *testing.T) {
	asked := &request{Request: &pb.PipelineRequest_Operation_Read{
		Read: &pb.ReadRequest{Keys: [][]byte{{'a'}, {'b'}}, AcceptsPieces: true}}}
	fits := func(values int, snapshot string) bool {
		piece := &pb.ReadResponse{Values: make([]*pb.GetResponse, values),
			Snapshot: []byte(snapshot)}
		result := &pb.PipelineResponse_Answer_Read{Read: piece}
		return checkAnswer(asked, &answer{Result: result}, "node") == nil
	}
	equal(t, []bool{fits(0, "more"), fits(1, "more"), fits(2, "more")}, []bool{false, true, false})
	equal(t, []bool{fits(1, ""), fits(2, "")}, []bool{false, true})
}
