package kvd

import (
	"context"
	"log"
	"os"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"git.example.org/kvd.git/client/go/internal/testnode"
)

// blockedWaiters counts the goroutines that wait for a lock.
func blockedWaiters() (count int) {
	stacks := make([]byte, 1<<20)
	for stack := range strings.SplitSeq(string(stacks[:runtime.Stack(stacks, true)]), "\n\n") {
		if strings.Contains(stack, "[select") && strings.Contains(stack, "(*Client).Lock(") {
			count++
		}
	}
	return count
}

func TestTheWaitersOfAClientAreServedInOrderWithFewWrites(t *testing.T) {
	c, key := open(t)
	first := must(c.Lock(ctx, key))
	const waiters = 10
	served := make(chan int)
	for i := range waiters {
		go func() {
			defer must(c.Lock(ctx, key)).Unlock(ctx)
			served <- i
		}()
		eventually(t, "it waits", func() bool { return blockedWaiters() == i+1 })
	}
	first.Unlock(ctx)
	for i := range waiters {
		equal(t, <-served, i)
	}
	if writes := must(c.Lock(ctx, key)).Token() - first.Token(); writes > 4*waiters {
		t.Errorf("%d waiters made %d writes", waiters, writes)
	}
}

// contend returns a lock, and where that of its waiter arrives.
func contend(c *Client, key string) (*Lock, chan *Lock) {
	holder, next := must(c.Lock(ctx, key, LockTTL(time.Hour))), make(chan *Lock)
	go func() { next <- must(c.Lock(ctx, key)) }()
	for blockedWaiters() == 0 {
		runtime.Gosched()
	}
	return holder, next
}

func TestALockPassesToAWaiterOfItsClientByOneWrite(t *testing.T) {
	eventually(t, "a hand-over that is quick enough takes one write", func() bool {
		holder, next := contend(open(t))
		equal(t, holder.Unlock(ctx), nil)
		return (<-next).Token() == holder.Token()+1
	})
}

func TestALockThatSomebodyElseHasTakenIsNotPassedOn(t *testing.T) {
	c, key := open(t)
	holder, next := contend(c, key)
	version := must(c.Put(ctx, key, []byte("another")))
	fails(t, holder.Unlock(ctx), ErrLockLost, key)
	must(c.Delete(ctx, key, IfVersion(version)))
	equal(t, (<-next).Unlock(ctx), nil)
}

func TestABusyQueueLetsAnotherClientHaveTheLock(t *testing.T) {
	busy, key := open(t)
	other, _ := open(t)
	limited, stop := context.WithTimeout(ctx, patience)
	var running sync.WaitGroup
	defer running.Wait()
	defer stop()
	for range 4 {
		running.Go(func() {
			for limited.Err() == nil {
				must(busy.Lock(ctx, key)).Unlock(ctx)
			}
		})
	}
	eventually(t, "it is held", func() bool { return errorOf(other.Get(ctx, key)) == nil })
	must(other.Lock(limited, key)).Unlock(ctx)
}

func TestAWaiterNoticesThatTheKeyOfALocalHolderIsGone(t *testing.T) {
	c, key := open(t)
	must(c.Lock(ctx, key, LockTTL(time.Hour)))
	must(c.Delete(ctx, key))
	limited, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	equal(t, errorOf(c.Lock(limited, key)), nil)
}

func TestAGuardOutlivesRenewalsButNotItsLock(t *testing.T) {
	c, key := open(t)
	lock := must(c.TryLock(ctx, key, LockTTL(time.Hour)))
	items := []Item{Put(key+"data", nil), lock.Guard()}
	runs := 0
	require := func(tx *Tx) error { runs++; tx.Require(lock); return nil }
	lock.renew(lock.Token())
	equal(t, c.Commit(ctx, items), nil)
	equal(t, c.Transact(ctx, require), nil)
	lock.Unlock(ctx)
	fails(t, c.Commit(ctx, items), ErrConditionFailed, key)
	fails(t, c.Transact(ctx, require), ErrLockLost, key)
	equal(t, runs, 2)
}

func TestARenewalDoesNotShareTheStreamOfOtherCalls(t *testing.T) {
	c, key := open(t)
	lock := must(c.TryLock(ctx, key, LockTTL(time.Hour)))
	eventually(t, "a renewal passes the other calls", func() bool {
		sent := &c.calls.current.Load().pipeline.tags
		before := sent.Load()
		version, _ := lock.lastWrite()
		lock.renew(version)
		return sent.Load() == before && lock.Context().Err() == nil
	})
}

type logLines chan string

func (l logLines) Write(line []byte) (int, error) { l <- string(line); return len(line), nil }

// captureLog returns a function that waits for the next line of the default logger.
func captureLog(t *testing.T) (next func() string) {
	lines := make(logLines, 100)
	log.SetOutput(lines)
	t.Cleanup(func() { log.SetOutput(os.Stderr) })
	return func() string {
		eventually(t, "a line is logged", func() bool { return len(lines) > 0 })
		return <-lines
	}
}

func TestALockAndAWatchWarnIfTheirClientHasNeverReachedANode(t *testing.T) {
	t.Parallel()
	nextLine := captureLog(t)
	locking, _ := open(t, testnode.Reserve())
	watching, _ := open(t, testnode.Reserve())
	go locking.Lock(ctx, "k")
	go watching.Watch(ctx, WatchOptions{})(func(Update, error) bool { return true })
	for range 2 {
		equal(t, strings.Contains(nextLine(), "connection refused"), true)
	}
}

func TestTheHolderIsALocksValueWithoutItsRandomNumber(t *testing.T) {
	for value, want := range map[string]string{
		"host 1 0123456789abcdef": "host 1",
		" 0123456789abcdef":       "",
		"0123456789abcdef":        "0123456789abcdef",
		"host 0123456789abcdeg":   "host 0123456789abcdeg",
	} {
		equal(t, holderOf([]byte(value)), want)
	}
}
