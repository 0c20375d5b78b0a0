package kvd

import (
	"context"
	"fmt"
	"iter"
	"sync/atomic"
	"testing"
	"time"

	"git.example.org/kvd.git/client/go/internal/pb"
	"git.example.org/kvd.git/client/go/internal/testnode"
)

// collect returns the events of a loop as text, and its error.
func collect(events iter.Seq2[LogEvent, error]) (all []string, last error) {
	for event, err := range events {
		if last = err; err == nil {
			all = append(all, fmt.Sprintf("%d %s", event.Position, event.Value))
		}
	}
	return all, last
}

func TestAppendItemsAreMergedWithoutChangingThem(t *testing.T) {
	c, tag := open(t)
	items := []Item{Put("other"+tag[1:], nil), Append(tag+"a", []byte("x")), Append(tag+"b", nil),
		Append(tag+"a", []byte("y"))}
	var positions map[string]uint64
	for range 2 {
		equal(t, c.Commit(ctx, items, WithPositions(&positions)), nil)
	}
	equal(t, positions, map[string]uint64{tag + "a": 4, tag + "b": 2})
	must(c.Batch(ctx, items[1:2], WithPositions(&positions)))
	equal(t, positions, map[string]uint64{tag + "a": 5})
	equal(t, must(collect(c.Events(ctx, tag+"a", After(1), Limit(3)))),
		[]string{"2 y", "3 x", "4 y"})
}

func TestBadArgumentsForEventLogsAreRefusedWithoutAConnection(t *testing.T) {
	c, _ := open(t, testnode.Reserve())
	commit := func(items ...Item) error { return c.Commit(ctx, items) }
	plain, positions := Append("{l}", nil), WithPositions(new(map[string]uint64))
	for words, err := range map[string]error{
		"always a new key":       errorOf(c.Append(ctx, "{l}", nil, KeepTTL())),
		"of Batch and Commit":    errorOf(c.Append(ctx, "{l}", nil, positions)),
		"differ in their expiry": commit(plain, Append("{l}", nil, TTL(time.Hour))),
		"differ in a condition": commit(Append("{l}", nil, IfVersion(1)),
			Append("{l}", nil, IfVersion(2))),
		"trim: the key is empty": errorOf(c.Trim(ctx, "", 1)),
		"follow: the key is":     errorOf(collect(c.Follow(ctx, ""))),
		"limit is not positive":  errorOf(collect(c.Events(ctx, "{l}", Limit(0)))),
		"log is Limit":           errorOf(collect(c.Events(ctx, "{l}", Stale))),
		"only Follow":            errorOf(collect(c.Events(ctx, "{l}", OnOutage(nil)))),
		"get the counter instead": c.Transact(ctx, func(tx *Tx) error {
			tx.Append("{l}", nil, IfAbsent())
			return nil
		}),
		"also writes its counter": c.Transact(ctx, func(tx *Tx) error {
			tx.Append("{l}", nil)
			tx.Delete("{l}")
			return nil
		}),
	} {
		fails(t, err, ErrInvalid, words)
	}
}

func TestAFollowerEndsWithItsContextInTheMiddleOfAPage(t *testing.T) {
	c, log := open(t)
	must(c.Batch(ctx, []Item{Append(log, nil), Append(log, nil)}))
	following, stop := context.WithCancel(ctx)
	defer stop()
	var errs []error
	for _, err := range c.Follow(following, log) {
		errs = append(errs, err)
		stop()
	}
	equal(t, len(errs), 2)
	fails(t, errs[1], context.Canceled, "follow")
}

func TestAFollowerReportsAnOutageOfItsReads(t *testing.T) {
	t.Parallel()
	c := must(Open(ctx, Options{Endpoints: []string{testnode.Reserve()}, Timeout: time.Second}))
	defer c.Close()
	following, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	fails(t, errorOf(collect(c.Follow(following, "{l}", OnOutage(stop)))), context.Canceled, "{l}")
	equal(t, isOutage(context.Cause(following)), true)
}

func TestAPageThatWouldSkipAnEventIsNotDelivered(t *testing.T) {
	var first atomic.Uint64
	first.Store(3)
	c := openFake(t, func(*request) *answer {
		page := &pb.ReadEventsResponse{Values: [][]byte{[]byte("v")}, First: first.Swap(2), Last: 3}
		return &answer{Result: &pb.PipelineResponse_Answer_ReadEvents{ReadEvents: page}}
	})
	equal(t, must(collect(c.Events(ctx, "{l}", After(1), Limit(1)))), []string{"2 v"})
}

func TestAFollowerReadsTheLogOnlyIfAnUpdateLeavesADoubt(t *testing.T) {
	c, _ := open(t)
	counter := func(value string) Event {
		return Event{Kind: EventPut, Entry: Entry{Key: "{l}", Value: []byte(value)}}
	}
	event := func(position int) Event {
		return Event{Kind: EventPut, Entry: Entry{Key: fmt.Sprintf("{l}/%020d", position)}}
	}
	merged := counter("4")
	merged.CatchingUp = true
	// The follower has event 5, and the last counter of its watch was 3.
	for name, test := range map[string]struct {
		events   []Event
		position uint64
		mustRead bool
	}{
		"progress":           {nil, 5, false},
		"old events":         {[]Event{event(4), counter("4")}, 5, false},
		"old and new events": {[]Event{event(5), counter("5"), event(6), counter("6")}, 6, false},
		"beyond the counter": {[]Event{event(6), event(7), counter("6")}, 6, false},
		"without a counter":  {[]Event{event(6)}, 5, false},
		"a gap":              {[]Event{event(6), event(8), counter("8")}, 6, true},
		"a lower counter":    {[]Event{counter("2")}, 5, true},
		"a merged counter":   {[]Event{merged}, 5, true},
		"no number":          {[]Event{event(6), counter("+6")}, 5, true},
		"a deletion":         {[]Event{{Kind: EventDeleted, Entry: Entry{Key: "{l}"}}}, 5, true},
		"a restart":          {[]Event{{Kind: EventRestart}}, 5, true},
	} {
		f := follower{counter: 3, hasCounter: true, logReader: logReader{client: c, ctx: ctx,
			log: "{l}", position: 5, left: noLimit,
			yield: func(LogEvent, error) bool { return true }}}
		mustRead := f.take(Update{Events: test.events, CaughtUp: true})
		equal(t, []any{name, f.position, mustRead}, []any{name, test.position, test.mustRead})
	}
}
