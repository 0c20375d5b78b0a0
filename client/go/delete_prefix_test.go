package kvd

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"git.example.org/kvd.git/client/go/internal/pb"
)

// A busyPrefix is a node at which every scan finds a key, however often that is deleted.
type busyPrefix struct {
	*Client
	commits, deletions atomic.Int64
}

func openBusyPrefix(t *testing.T, commit func() *answer) *busyPrefix {
	node := &busyPrefix{}
	node.Client = openFake(t, func(r *request) *answer {
		switch {
		case r.GetScan() != nil:
			page := &pb.ScanResponse{Count: 1, Stamp: []byte("stamp"),
				Entries: []*pb.ScanResponse_Entry{{Key: []byte("k")}}}
			return &answer{Result: &pb.PipelineResponse_Answer_Scan{Scan: page}}
		case r.GetTransact() != nil:
			node.commits.Add(1)
			return commit()
		}
		node.deletions.Add(1)
		return &answer{Result: &pb.PipelineResponse_Answer_Delete{
			Delete: &pb.DeleteResponse{Written: true, Version: 1}}}
	})
	return node
}

func TestConflictsLeadToThreePassesOnlyByDefault(t *testing.T) {
	node := openBusyPrefix(t, func() *answer { return answerCommit(false) })
	equal(t, must(node.DeletePrefix(ctx, "k")), 3)
	equal(t, must(node.DeletePrefix(ctx, "k", Atomic(false))), 1)
	equal(t, node.commits.Load(), 3)

	short, cancel := context.WithTimeout(ctx, 300*time.Millisecond)
	defer cancel()
	if deleted, err := node.DeletePrefix(short, "k", Atomic(true)); err == nil {
		t.Errorf("deleted %d keys, want an error", deleted)
	}
	equal(t, node.deletions.Load(), 4)
}

func TestARefusedCommitLeadsToPassesUnlessTheyWouldFailHalfway(t *testing.T) {
	for reason, want := range map[Reason]int{ReasonDiskFull: 3, ReasonPermissionDenied: 0} {
		node := openBusyPrefix(t, func() *answer { return refuse(reason, "no") })
		deleted, err := node.DeletePrefix(ctx, "k")
		equal(t, deleted, want)
		equal(t, hasReason(err, reason), want == 0)
		equal(t, hasReason(errorOf(node.DeletePrefix(ctx, "k", Atomic(true))), reason), true)
	}
}
