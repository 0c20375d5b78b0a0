package kvd

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"

	"git.example.org/kvd.git/client/go/internal/pb"
)

// A partition remembers 1024 writes of each client number.
const mostOpenWrites = 1000

// requestIDs names the writes of a client. It uses a further client number while the others have
// too many writes since their oldest open one, so a slow write neither is forgotten nor delays any.
type requestIDs struct {
	mu     sync.Mutex
	series []*series
}

// A series is the writes of one client number.
type series struct {
	client   uint64
	first    uint64 // The lowest sequence that is not finished.
	finished []bool // From first on.
}

// begin fills in a new id, without a base. Call end for it exactly once.
func (r *requestIDs) begin(id *pb.RequestId) {
	r.mu.Lock()
	defer r.mu.Unlock()
	hasRoom := func(s *series) bool { return len(s.finished) < mostOpenWrites }
	i := slices.IndexFunc(r.series, hasRoom)
	if i < 0 {
		i = len(r.series)
		r.series = append(r.series, &series{client: rand.Uint64(), first: 1})
	}
	s := r.series[i]
	id.Client, id.Sequence, id.DoneBelow = s.client, s.first+uint64(len(s.finished)), s.first
	s.finished = append(s.finished, false)
}

// end lets the cluster forget a write. If the caller may repeat the write, its client number is
// given up instead, so that the cluster is never told to forget it.
func (r *requestIDs) end(id *pb.RequestId, mayBeRepeated bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	i := slices.IndexFunc(r.series, func(s *series) bool { return s.client == id.Client })
	if i < 0 {
		return
	}
	if mayBeRepeated {
		r.series = slices.Delete(r.series, i, i+1)
		return
	}
	s := r.series[i]
	s.finished[id.Sequence-s.first] = true
	for len(s.finished) > 0 && s.finished[0] {
		s.finished = s.finished[1:]
		s.first++
	}
}

const requestIDFormat = "%x:%d@%d"

func formatRequestID(id *pb.RequestId) string {
	return fmt.Sprintf(requestIDFormat, id.Client, id.Sequence, id.Base)
}

func parseRequestID(text string) (*pb.RequestId, error) {
	id := &pb.RequestId{}
	_, err := fmt.Sscanf(text+"\n", requestIDFormat+"\n", &id.Client, &id.Sequence, &id.Base)
	if err != nil || id.Sequence == 0 {
		return nil, invalid("%q is not a request id; take that of an UnknownOutcomeError", text)
	}
	return id, nil
}
