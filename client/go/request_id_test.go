package kvd

import (
	"testing"

	"git.example.org/kvd.git/client/go/internal/pb"
)

func begin(ids *requestIDs) *pb.RequestId {
	id := &pb.RequestId{}
	ids.begin(id)
	return id
}

func TestDoneBelowStaysAtTheOldestOpenWrite(t *testing.T) {
	ids := &requestIDs{}
	first := begin(ids)
	ids.end(begin(ids), false)
	equal(t, begin(ids).DoneBelow, 1)
	ids.end(first, false)
	equal(t, begin(ids).DoneBelow, 3)
}

func TestAWriteThatMayBeRepeatedKeepsItsClientNumberToItself(t *testing.T) {
	ids := &requestIDs{}
	first := begin(ids)
	ids.end(first, true)
	equal(t, begin(ids).Client == first.Client, false)
}

func TestASlowWriteIsNotPushedOutOfAPartitionsMemory(t *testing.T) {
	ids, writes := &requestIDs{}, map[uint64]int{}
	slow := begin(ids)
	for range 5000 {
		id := begin(ids)
		writes[id.Client]++
		ids.end(id, false)
	}
	equal(t, writes[slow.Client] < 1024, true)
	equal(t, len(writes), 2)
}
