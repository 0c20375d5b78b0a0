package kvd

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// renewNow renews the group of a key, as if that were due.
func renewNow(t *testing.T, s *Session, key string) {
	g := must(s.homeOf(key))
	equal(t, g.inTurn(ctx, func() error {
		g.renewAt = 0
		return g.renew(ctx)
	}), nil)
}

func TestACallbackMayUseAndCloseItsSession(t *testing.T) {
	c, prefix := open(t)
	var session atomic.Pointer[Session]
	results := make(chan error, 2)
	s := must(c.Session(time.Hour, SessionOptions{OnDropped: func(key string) {
		results <- session.Load().Put(ctx, key, nil)
		results <- session.Load().Close()
	}}))
	session.Store(s)
	equal(t, s.Put(ctx, prefix+"a", nil), nil)
	must(c.Delete(ctx, prefix+"a"))
	renewNow(t, s, prefix+"a")
	equal(t, []error{<-results, <-results, s.Close()}, []error{nil, nil, nil})
	equal(t, must(c.Count(ctx, Range{Prefix: prefix})), 0)
	fails(t, s.Put(ctx, prefix, nil), ErrClosed, "the session is closed")
}

func TestASessionHasAtMostAThousandKeys(t *testing.T) {
	c, tag := open(t)
	prefix, s := tag[1:], must(c.Session(time.Hour, SessionOptions{}))
	var puts sync.WaitGroup
	var refused atomic.Int32
	for i := range mostItems + 1 {
		puts.Go(func() {
			if err := s.Put(ctx, fmt.Sprint(prefix, i), nil); err != nil {
				fails(t, err, ErrInvalid, "1000 keys")
				refused.Add(1)
			}
		})
	}
	puts.Wait()
	equal(t, refused.Load(), 1)
	equal(t, s.Close(), nil)
	equal(t, must(c.Count(ctx, Range{Prefix: prefix})), 0)
}

func TestAnUnansweredPutThatIsRefusedForGoodDoesNotBlockItsSession(t *testing.T) {
	c, prefix := open(t)
	s := must(c.Session(time.Hour, SessionOptions{}))
	equal(t, s.Put(ctx, prefix+"a", nil), nil)
	g, tooLarge := must(s.homeOf(prefix+"a")), Put(prefix+"b", make([]byte, 2<<20))
	g.inTurn(ctx, func() error {
		g.unanswered = &sessionBatch{items: []Item{tooLarge}, isPut: true}
		g.unanswered.requestID = "1:1@0"
		return nil
	})
	equal(t, s.Put(ctx, prefix+"c", nil), nil)
	equal(t, must(c.Count(ctx, Range{Prefix: prefix})), 2)
}

func TestASessionAdoptsItsOwnValueButNoClaimIfTheClusterHasForgottenItsWrite(t *testing.T) {
	for left, condition := range []WriteOption{nil, IfAbsent()} {
		c, prefix := open(t)
		s := must(c.Session(time.Hour, SessionOptions{}))
		g, put := must(s.locate(ctx, prefix)), Put(prefix, []byte("own"), TTL(time.Hour), condition)
		g.inTurn(ctx, func() error {
			g.unanswered = &sessionBatch{items: []Item{put}, isPut: true, sentAt: uptime()}
			return errorOf(c.Batch(ctx, g.unanswered.items))
		})
		equal(t, s.Close(), nil)
		equal(t, must(c.Count(ctx, Range{Prefix: prefix})), int64(left))
	}
}
