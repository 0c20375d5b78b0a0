package kvd

import (
	"testing"
	"time"
)

// A burst is writes of 1 MiB that enter a window at one time.
type burst struct {
	window *sendWindow
	began  time.Time
	slots  []*slot // Nil once it has left.
}

func newBurst() *burst { return &burst{window: newSendWindow(), began: time.Now()} }

func (b *burst) offer(writes int, timeout time.Duration) *burst {
	for range writes {
		b.slots = append(b.slots, b.window.enter(1<<20, b.began.Add(timeout), false, b.began))
	}
	return b
}

func (b *burst) inFlight() (numbers []int) {
	for i, s := range b.slots {
		if s != nil && isClosed(s.admitted) {
			numbers = append(numbers, i)
		}
	}
	return numbers
}

// end ends the writes in flight, and returns those that follow them.
func (b *burst) end(how feedback, at time.Duration) []int {
	for _, i := range b.inFlight() {
		b.window.leave(b.slots[i], how, b.began.Add(at))
		b.slots[i] = nil
	}
	return b.inFlight()
}

func TestOnlyQuickAnswersWidenTheWindow(t *testing.T) {
	b := newBurst().offer(20, time.Hour)
	equal(t, b.end(answered, time.Millisecond), []int{4, 5, 6, 7, 8})
	equal(t, b.end(answered, time.Second), []int{9, 10, 11, 12, 13})
}

func TestWritesThatAreLostTogetherHalveTheWindowOnce(t *testing.T) {
	b := newBurst().offer(20, time.Hour)
	equal(t, b.end(congested, 2*time.Second), []int{4, 5})
	equal(t, time.Duration(b.window.delay.Load()), 2*time.Second)
}

func TestWithoutTimeForTheOldestWriteTheNewestIsSent(t *testing.T) {
	b := newBurst().offer(8, 2*time.Second).offer(1, time.Hour)
	equal(t, b.end(answered, time.Second), []int{8})
	equal(t, b.end(noFeedback, time.Second), []int{7})
}

func TestMoreBytesInFlightAreExpectedToTakeLonger(t *testing.T) {
	b := newBurst().offer(4, time.Hour)
	b.window.leave(b.slots[0], answered, b.began.Add(125*time.Millisecond))
	equal(t, time.Duration(b.window.delay.Load()), 375*time.Millisecond)
}
