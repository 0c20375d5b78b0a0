package kvd

import (
	"context"
	"errors"
	"iter"
	"strconv"
	"strings"
	"time"
)

// Follow is like [Client.Events], but then waits for new events, through any outage. It ends with
// an error when ctx ends, the client is closed, a node refuses it for good, or it would have to
// skip an event. A slow loop costs no memory.
func (c *Client) Follow(ctx context.Context, log string,
	options ...LogOption) iter.Seq2[LogEvent, error] {
	return func(yield func(LogEvent, error) bool) {
		f := &follower{logReader: logReader{client: c, ctx: ctx, name: "follow", log: log,
			yield: yield}}
		if f.begin(options) {
			f.run()
		}
	}
}

// A follower takes new events from a watch of the log's counter, and reads those that the watch
// leaves out. tests/clients/rules.md has the rules, under "Event logs".
type follower struct {
	logReader
	counter    uint64 // The last counter that the watch has reported. It may trail the position.
	hasCounter bool   // False until the watch has reported a counter, or the lack of one.
}

func (f *follower) run() {
	request := WatchOptions{Key: f.log}.request(false)
	request.WithEvents = true
	w := newWatcher(f.client, request, false, func(err error) { f.reportOutage(f.failed(err)) })
	defer w.close()
	defer f.client.nodes.warnIfUnreached().Stop()
	f.catchUp()
	f.counter = f.position
	for !f.isOver {
		update, err := w.next(f.ctx)
		if err != nil {
			f.fail(f.failed(err))
		} else if mustRead := f.take(update); mustRead {
			f.catchUp()
		}
	}
}

func (f *follower) reportOutage(err error) {
	if f.onOutage != nil && f.client.interrupted(f.ctx) == nil {
		f.onOutage(err)
	}
}

// catchUp delivers pages until the position has reached the log's counter.
func (f *follower) catchUp() {
	limit := max(f.client.timeout, progress)
	if f.client.timeout < 0 {
		limit = longestLimit // Without a limit, an outage would never be reported.
	}
	reportedAt, pause := time.Now(), firstWatchPause
	for !f.isOver {
		ctx, cancel := context.WithTimeout(f.ctx, limit)
		page, err := f.readPage(ctx)
		cancel()
		switch end := f.client.interrupted(f.ctx); {
		case end != nil:
			f.fail(f.failed(end))
		case err == nil:
			if f.deliver(page.Values); f.position >= page.Last {
				return
			}
			reportedAt, pause = time.Now(), firstWatchPause
		case !f.mayPass(err):
			f.fail(err)
		default:
			if time.Since(reportedAt) >= max(f.client.timeout, progress) {
				f.reportOutage(err)
				reportedAt = time.Now()
			}
			f.client.sleep(f.ctx, jitter(pause))
			pause = min(2*pause, longestWatchPause)
		}
	}
}

// mayPass says whether a read that has failed may succeed later. A node that dies during a
// handshake looks like one that refuses the certificate, but that refusal names no endpoint.
func (f *follower) mayPass(err error) bool {
	refusal, isRefusal := errors.AsType[*RefusedError](err)
	hasFailedHandshake := isRefusal && refusal.Reason == ReasonUnauthenticated &&
		refusal.Endpoint == "" && f.client.nodes.reached.Load()
	return isOutage(err) || hasReason(err, ReasonDataDamaged) || hasFailedHandshake
}

// take delivers the events of an update that continue the position. It says whether the log must be
// read, either for further events or to learn that it is damaged or has gone back.
func (f *follower) take(update Update) (mustRead bool) {
	var last *Event
	for i, event := range update.Events {
		if isRestart(event) {
			mustRead, f.counter, last = true, 0, nil
		} else if event.Key == f.log {
			last = &update.Events[i]
		}
	}
	if last == nil && (f.hasCounter || !update.CaughtUp) {
		return mustRead
	}
	counter, isNumber := counterOf(last)
	// A merged event may hide that the counter had reached the position before it fell.
	hasFallen := counter < f.counter || last != nil && last.CatchingUp && counter < f.position
	f.counter, f.hasCounter = counter, true
	if mustRead || !isNumber || hasFallen {
		return true
	}
	for _, event := range update.Events {
		if event.Kind == EventPut && !event.HasParts && f.position < counter &&
			positionOf(event.Key, f.log) == f.position+1 {
			f.deliver([][]byte{event.Value})
		}
	}
	return f.position < counter
}

// counterOf returns the counter that an event of a log's name leaves. An absent key counts as 0.
func counterOf(event *Event) (counter uint64, isNumber bool) {
	if event == nil || event.Kind != EventPut {
		return 0, true
	}
	counter, err := strconv.ParseUint(string(event.Value), 10, 63)
	return counter, err == nil
}

// positionOf returns 0 unless the key is that of an event of the log.
func positionOf(key, log string) uint64 {
	digits, isBelowLog := strings.CutPrefix(key, log+"/")
	position, err := strconv.ParseUint(digits, 10, 63)
	if !isBelowLog || len(digits) != positionDigits || err != nil {
		return 0
	}
	return position
}
