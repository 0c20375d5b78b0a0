package kvd

import (
	"container/list"
	"context"
	"sync"
	"sync/atomic"
	"time"
)

const (
	smallWriteBytes = 8 << 10 // Up to this size, a write neither counts nor waits.
	firstWindow     = 4 << 20
	smallestWindow  = 256 << 10
	largestWindow   = 32 << 20
	quickWithin     = 200 * time.Millisecond
	mostExtraDelay  = 500 * time.Millisecond
	longestLoss     = 10 * time.Second
)

// feedback is what the end of an attempt says about the node and the link to it.
type feedback int

const (
	noFeedback feedback = iota
	answered
	congested
)

// A sendWindow limits the bytes of the large writes that one node has not answered.
// tests/clients/rules.md states the rule.
type sendWindow struct {
	delay atomic.Int64 // The Duration by which the admitted writes may delay an answer.

	mu             sync.Mutex
	size, inFlight int
	waiting        list.List // Of *slot.
	writeTime      time.Duration
	usualLoad      int           // At which writeTime was measured.
	shortest       time.Duration // Of the answers since halvedAt. Zero: there was none.
	halvedAt       time.Time
}

// A slot is the place of one attempt in a window, or in its queue.
type slot struct {
	bytes      int
	deadline   time.Time
	queued     *list.Element
	admitted   chan struct{} // Closed when the write may be sent.
	admittedAt time.Time
	load       int // The bytes in flight at admittedAt, with this write.
}

func newSendWindow() *sendWindow {
	return &sendWindow{size: firstWindow, usualLoad: firstWindow, writeTime: unknownResponseTime}
}

// enter admits or queues a write. Call leave for the slot exactly once.
func (w *sendWindow) enter(bytes int, deadline time.Time, isUnanswered bool, now time.Time) *slot {
	s := &slot{bytes: bytes, deadline: deadline, admitted: make(chan struct{})}
	w.mu.Lock()
	defer w.mu.Unlock()
	switch {
	case w.waiting.Len() == 0 && w.fits(s):
		w.admit(s, now)
	case isUnanswered:
		s.queued = w.waiting.PushFront(s)
	default:
		s.queued = w.waiting.PushBack(s)
	}
	w.admitWaiting(now)
	return s
}

// await returns whether the write was admitted before its deadline and the end of either context.
func (s *slot) await(call, connection context.Context) bool {
	timer := time.NewTimer(time.Until(s.deadline))
	defer timer.Stop()
	select {
	case <-s.admitted:
		return true
	case <-timer.C:
	case <-call.Done():
	case <-connection.Done():
	}
	return false
}

func (w *sendWindow) leave(s *slot, how feedback, now time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if isClosed(s.admitted) {
		w.inFlight -= s.bytes
	} else {
		w.waiting.Remove(s.queued)
	}
	if took := now.Sub(s.admittedAt); how == answered {
		w.onAnswered(s, took)
	} else if how == congested && !s.admittedAt.Before(w.halvedAt) {
		w.size = max(w.size/2, smallestWindow)
		w.writeTime = max(w.writeTime, min(took, longestLoss))
		w.shortest, w.halvedAt = 0, now
	}
	w.admitWaiting(now)
}

func (w *sendWindow) onAnswered(s *slot, took time.Duration) {
	if w.shortest == 0 {
		w.writeTime, w.shortest, w.usualLoad = took, took, s.load
	}
	w.writeTime += (took - w.writeTime) / 4
	w.usualLoad += (s.load - w.usualLoad) / 4
	w.shortest = min(w.shortest, took)
	if w.waiting.Len() > 0 && took <= w.shortest+quickWithin {
		w.size = min(w.size+s.bytes/4, largestWindow)
	}
}

func (w *sendWindow) fits(s *slot) bool { return w.inFlight == 0 || w.inFlight+s.bytes <= w.size }

func (w *sendWindow) admit(s *slot, now time.Time) {
	w.inFlight += s.bytes
	s.admittedAt, s.load = now, w.inFlight
	w.publishDelay()
	close(s.admitted)
}

func (w *sendWindow) admitWaiting(now time.Time) {
	isLate := func(s *slot) bool {
		return s.deadline.Sub(now) < 2*w.expectedTime(w.inFlight+s.bytes)
	}
	for w.waiting.Len() > 0 {
		next := w.waiting.Front().Value.(*slot)
		if isLate(next) {
			next = w.waiting.Back().Value.(*slot)
		}
		if !w.fits(next) || w.inFlight > 0 && isLate(next) {
			break
		}
		w.waiting.Remove(next.queued)
		w.admit(next, now)
	}
	w.publishDelay()
}

func (w *sendWindow) expectedTime(load int) time.Duration {
	return time.Duration(float64(w.writeTime) * max(1, float64(load)/float64(w.usualLoad)))
}

func (w *sendWindow) publishDelay() {
	var delay time.Duration
	if w.inFlight > 0 {
		delay = min(w.expectedTime(w.inFlight), w.writeTime+mostExtraDelay)
	}
	w.delay.Store(int64(delay))
}
