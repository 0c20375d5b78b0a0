package kvd

import (
	"context"
	"iter"
	"time"

	"git.example.org/kvd.git/client/go/internal/pb"
)

const (
	positionDigits   = 20
	eventSuffixBytes = 1 + positionDigits // An event's key is longer than its log's name by this.
	mostPageEvents   = 10_000
	leastPageBytes   = 64 << 10
)

// A LogEvent is an event of an event log.
type LogEvent struct {
	Position uint64
	Value    []byte
}

// A LogOption changes [Client.Events] or [Client.Follow]. The options are [After], [Limit] and
// [OnOutage].
type LogOption interface{ applyTo(*logReader) error }

type logOption func(*logReader) error

func (o logOption) applyTo(r *logReader) error { return o(r) }

// After lets a reader start behind this position, so 0 asks for the first event ever. Without this
// option, the reader starts at the oldest event that still exists.
func After(position uint64) LogOption {
	return logOption(func(r *logReader) error {
		r.position, r.hasPosition = position, true
		return nil
	})
}

// OnOutage lets [Client.Follow] call report whenever no node has served it for [Options].Timeout.
// The follower goes on, unless report cancels its context.
func OnOutage(report func(error)) LogOption {
	return logOption(func(r *logReader) error {
		if r.name != "follow" {
			return invalid("only Follow takes the option OnOutage; leave it out")
		}
		r.onOutage = report
		return nil
	})
}

func (o ReadOption) applyTo(r *logReader) error {
	if o >= 0 {
		return invalid("the only read option for an event log is Limit; leave out the others")
	}
	if r.left = min(r.left, limitOf([]ReadOption{o})); r.left < 1 {
		return invalid("the limit is not positive; give at least 1")
	}
	return nil
}

// Events yields the events that a log has when the loop begins, in order and without a gap. An
// error is the last thing that it yields. [Options].Timeout applies to each page.
//
// If the next event no longer exists, or the log ends before the position of [After], it fails with
// [ReasonHistoryLost]. See [RefusedError.NextPosition].
func (c *Client) Events(ctx context.Context, log string,
	options ...LogOption) iter.Seq2[LogEvent, error] {
	return func(yield func(LogEvent, error) bool) {
		r := &logReader{client: c, ctx: ctx, name: "events", log: log, yield: yield}
		if !r.begin(options) {
			return
		}
		for isFirst := true; !r.isOver; isFirst = false {
			page, err := r.readPage(ctx)
			if err != nil {
				r.fail(err)
				return
			}
			if isFirst { // Later appends must not prolong the loop.
				r.left = min(r.left, int64(page.Last-r.position))
			}
			if r.deliver(page.Values); len(page.Values) == 0 {
				return
			}
		}
	}
}

// A logReader reads the pages of an event log, and hands their events to the program's loop.
// tests/clients/rules.md has the rules, under "Event logs".
type logReader struct {
	client   *Client
	ctx      context.Context
	name     string // The name of the call, for errors.
	log      string
	yield    func(LogEvent, error) bool
	onOutage func(error)

	position    uint64 // The position of the last event that the program has.
	hasPosition bool   // False until the first page, if the program has given no position.
	left        int64  // How many more events the program wants.
	pageBytes   uint32 // The size of the next page. It shrinks on a slow link.
	isOver      bool   // The loop has ended, so yield must not be called again.
}

// begin applies the options. It ends the loop and returns false if an argument is wrong.
func (r *logReader) begin(options []LogOption) bool {
	r.left, r.pageBytes = noLimit, slowPageBytes
	var err error
	if r.log == "" {
		err = errEmptyKey
	}
	for _, option := range options {
		if err == nil && option != nil {
			err = option.applyTo(r)
		}
	}
	if err != nil {
		r.fail(r.failed(err))
	}
	return err == nil
}

func (r *logReader) failed(err error) error {
	return operation{name: r.name, key: r.log}.failed(err)
}

func (r *logReader) fail(err error) {
	r.isOver = true
	r.yield(LogEvent{}, err)
}

// readPage returns the events that follow the position.
func (r *logReader) readPage(ctx context.Context) (*pb.ReadEventsResponse, error) {
	read := &pb.ReadEventsRequest{Log: []byte(r.log), Limit: uint32(min(r.left, mostPageEvents)),
		MaxBytes: r.pageBytes}
	if r.hasPosition {
		read.After = new(r.position)
	}
	began := time.Now()
	answer, err := r.client.run(ctx, operation{name: r.name, key: r.log,
		request: &request{Request: &pb.PipelineRequest_Operation_ReadEvents{ReadEvents: read}}})
	switch {
	case err != nil:
		r.pageBytes = max(r.pageBytes/4, leastPageBytes)
		return nil, err
	case time.Since(began) > slowPage:
		r.pageBytes = min(r.pageBytes, slowPageBytes)
	default:
		r.pageBytes = min(2*r.pageBytes, mostScannedBytes)
	}
	page := answer.GetReadEvents()
	r.position, r.hasPosition = page.First-1, true
	return page, nil
}

// continuesLog says whether a page begins where it was asked for, and agrees with its counter.
func continuesLog(read *pb.ReadEventsRequest, page *pb.ReadEventsResponse) bool {
	if page.GetFirst() == 0 || read.After != nil && page.First-1 != *read.After {
		return false
	}
	if len(page.Values) == 0 {
		return page.First-1 == page.Last
	}
	return page.First-1+uint64(len(page.Values)) <= page.Last
}

// deliver yields the events that follow the position, until the loop is over.
func (r *logReader) deliver(values [][]byte) {
	for _, value := range values {
		if r.isOver {
			return
		}
		if err := r.client.interrupted(r.ctx); err != nil {
			r.fail(r.failed(err))
			return
		}
		r.position, r.left = r.position+1, r.left-1
		r.isOver = !r.yield(LogEvent{r.position, value}, nil) || r.left <= 0
	}
}

// Trim deletes the events of a log up to and including a position, and returns their number. The
// log keeps its counter, so no position is used again. [Options].Timeout applies to each step.
//
// It deletes the oldest events first, so after an error some may be deleted. It is safe to repeat.
func (c *Client) Trim(ctx context.Context, log string, through uint64) (deleted int64, _ error) {
	trim := &pb.TrimEventsRequest{Log: []byte(log), Through: through}
	op := operation{name: "trim", key: log, advice: "call Trim again",
		request: &request{Request: &pb.PipelineRequest_Operation_TrimEvents{TrimEvents: trim}}}
	if log == "" {
		return 0, op.failed(errEmptyKey)
	}
	for {
		answer, err := c.run(ctx, op)
		step := answer.GetTrimEvents()
		deleted, trim.From = deleted+int64(step.GetDeleted()), step.GetNext()
		if err != nil || trim.From == 0 {
			return deleted, err
		}
	}
}
