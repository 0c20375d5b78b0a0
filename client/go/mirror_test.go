package kvd

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"
)

func TestTheFirstCallbacksOfAMirrorMayReadIt(t *testing.T) {
	captureLog(t)
	c, key := open(t)
	must(c.Put(ctx, key, nil))
	var unset *Mirror
	sizes := make(chan int, 2)
	must(c.Mirror(ctx, key, MirrorOptions{
		OnChange: func(Entry, bool) { unset.Get(key); unset.All(); unset.Age() },
		OnUpdate: func(m *Mirror) { sizes <- len(m.All()) },
	}))
	must(c.Delete(ctx, key))
	equal(t, []int{<-sizes, <-sizes}, []int{1, 0})
}

func TestTheOnlyReadOptionOfAMirrorIsAtomic(t *testing.T) {
	c, prefix := open(t)
	fails(t, errorOf(c.Mirror(ctx, prefix, MirrorOptions{}, Stale)), ErrInvalid, "is Atomic")
}

func TestAClosedMirrorStartsNoCallback(t *testing.T) {
	c, prefix := open(t)
	calls, opened := 0, make(chan *Mirror, 1)
	mirror := must(c.Mirror(ctx, prefix, MirrorOptions{OnChange: func(Entry, bool) {
		if calls++; calls == 1 {
			(<-opened).Close()
		}
	}}))
	opened <- mirror
	must(c.Batch(ctx, []Item{Put(prefix+"a", nil), Put(prefix+"b", nil)}))
	<-mirror.Done()
	equal(t, calls, 1)
}

func TestConcurrentSyncsEachSeeTheirOwnWrite(t *testing.T) {
	c, prefix := open(t)
	mirror := must(c.Mirror(ctx, prefix, MirrorOptions{}))
	var callers sync.WaitGroup
	for caller := range 8 {
		callers.Go(func() {
			for range 5 {
				key := fmt.Sprint(prefix, caller)
				version := must(c.Put(ctx, key, nil))
				equal(t, mirror.Sync(ctx), nil)
				entry, _ := mirror.Get(key)
				equal(t, entry.Version, version)
			}
		})
	}
	callers.Wait()
	mirror.Close()
	fails(t, mirror.Sync(ctx), ErrClosed, "the mirror is closed")
}

func TestOnlyAWatchThatBeganAfterASyncServesIt(t *testing.T) {
	syncs := mirrorSyncs{waiting: map[chan struct{}]int{}}
	first, _ := syncs.beginWatch(ctx)
	syncs.join()
	_, leave := syncs.join()
	leave()
	equal(t, first.Err(), nil)
	equal(t, len(syncs.onCaughtUp()), 0)
	equal(t, first.Err(), context.Canceled)
	second, _ := syncs.beginWatch(ctx)
	equal(t, len(syncs.onCaughtUp()), 1)
	equal(t, second.Err(), nil)
}

func TestASyncDoesNotEndAWatchThatCatchesUpAfterABreak(t *testing.T) {
	m := &Mirror{syncs: mirrorSyncs{waiting: map[chan struct{}]int{}}}
	watch, _ := m.syncs.beginWatch(ctx)
	m.syncs.onCaughtUp()
	m.onBreak()
	m.syncs.join()
	equal(t, watch.Err(), nil)
	m.syncs.onCaughtUp()
	equal(t, watch.Err(), context.Canceled)
}

func TestAHoldEndsInTimeWithoutAFurtherUpdate(t *testing.T) {
	t.Parallel()
	updates := make(chan int, 1)
	m := &Mirror{life: ctx, table: newMirrorTable(), isOpen: make(chan struct{}),
		options: MirrorOptions{OnUpdate: func(m *Mirror) { updates <- len(m.All()) }}}
	m.hold.table = &m.table
	member := put("a", 1)
	member.ExpiresAt = time.Unix(1, 0)
	m.apply(Update{Events: []Event{member}, CaughtUp: true}, uptime())
	equal(t, <-updates, 1)
	began := uptime()
	m.apply(Update{Events: []Event{gone("a", true)}, CaughtUp: true}, began-time.Minute)
	equal(t, <-updates, 0)
	equal(t, uptime()-began >= longestHold, true)
}
