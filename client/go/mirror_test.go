package kvd

import "testing"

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
