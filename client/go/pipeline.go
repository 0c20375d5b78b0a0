package kvd

import (
	"context"
	"errors"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"git.example.org/kvd.git/client/go/internal/pb"
)

const (
	mostOperations      = 1000    // In one message.
	usualMessageBytes   = 1 << 20 // Only a message with a single operation is larger.
	mostMessageBytes    = 5 << 20
	unknownResponseTime = 500 * time.Millisecond
)

type (
	request = pb.PipelineRequest_Operation
	answer  = pb.PipelineResponse_Answer
)

// A pipeline carries the operations of a connection on one stream. Operations that arrive while a
// message is being sent share the next one.
type pipeline struct {
	on        *connection
	stream    grpc.ClientStream
	tags      atomic.Uint64
	hasQueued chan struct{}
	isRetired atomic.Bool
	usual     atomic.Int64 // An estimate of the shortest recent response time, as a Duration.

	mu       sync.Mutex
	queue    []*flight
	open     map[uint64]*flight // By tag: the flights for which a caller waits.
	heardAt  time.Time          // When the last answer came.
	answered time.Time          // The latest sentAt of an answered flight.
	owedAt   time.Time          // When the first message since heardAt was sent. Zero: none was.
}

// A flight is one attempt of an operation.
type flight struct {
	tag      uint64
	encoded  []byte // A PipelineRequest with this operation alone.
	queuedAt time.Time
	sentAt   time.Time // Zero while it is queued.
	reserves bool      // It waits for its turn, so its time says nothing about the node.
	index    int       // Among the requests of its caller.
	answer   *answer
	done     chan<- *flight // Gets the flight once it has its answer. It never blocks.
}

func openPipeline(on *connection) (*pipeline, error) {
	both := &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}
	stream, err := on.grpc.NewStream(on.life, both, "/kvd.v1.KV/Pipeline")
	if err != nil {
		return nil, err
	}
	p := &pipeline{on: on, stream: stream, hasQueued: make(chan struct{}, 1),
		open: map[uint64]*flight{}}
	p.usual.Store(int64(unknownResponseTime))
	go p.send()
	go p.receive()
	return p, nil
}

// extend adapts a time limit to the distance of the node, and to the large writes in flight.
func (p *pipeline) extend(limit time.Duration) time.Duration {
	return limit + 2*time.Duration(max(p.usual.Load(), p.on.window.delay.Load()))
}

// call makes one attempt, which it gives up after a silence of limit. wasSent says whether the node
// may have received an attempt that has failed.
func (p *pipeline) call(ctx context.Context, r *request, limit time.Duration, deadline time.Time) (
	result *answer, wasSent bool, err error) {
	end := func(_ int, a *answer, sent bool, why error) { result, wasSent, err = a, sent, why }
	p.callEach(ctx, []*request{r}, limit, deadline, end)
	return result, wasSent, err
}

// callEach is like call for several requests, which share a message and a timer. It calls end once
// for each request, as soon as its attempt has ended, and returns after the last.
func (p *pipeline) callEach(ctx context.Context, requests []*request, limit time.Duration,
	deadline time.Time, end func(index int, a *answer, wasSent bool, err error)) {
	now, done := time.Now(), make(chan *flight, len(requests))
	flights := make([]flight, 0, len(requests))
	for index, r := range requests {
		if encoded, err := p.encode(r, deadline.Sub(now)); err != nil {
			end(index, nil, false, err)
		} else {
			flights = append(flights, flight{tag: r.Tag, encoded: encoded, queuedAt: now,
				reserves: r.GetRead().GetReserve(), index: index, done: done})
		}
	}
	p.enqueue(flights)
	timer := time.NewTimer(min(limit, deadline.Sub(now)))
	defer timer.Stop()
	open := len(flights)
	onAnswered := func(f *flight) {
		a, wasSent, err := p.unpack(f.answer)
		end(f.index, a, wasSent, err)
		open--
	}
	var err error
	for open > 0 && err == nil {
		select {
		case f := <-done:
			onAnswered(f)
		case <-p.on.life.Done():
			err = context.Cause(p.on.life)
		case <-ctx.Done():
			err = ctx.Err()
		case <-timer.C:
			if len(done) > 0 { // It is end that was slow, not the node.
				timer.Reset(0)
			} else if left := min(p.patience(flights, limit), time.Until(deadline)); left > 0 {
				timer.Reset(left)
			} else {
				err = silence(p.on.address)
			}
		}
	}
	if err == nil {
		return
	}
	for _, f := range p.withdraw(flights, limit) {
		end(f.index, nil, !f.sentAt.IsZero(), err)
		open--
	}
	for open > 0 {
		onAnswered(<-done)
	}
}

func (p *pipeline) unpack(a *answer) (*answer, bool, error) {
	if refusal := a.GetRefusal(); refusal != nil {
		return nil, true, translate(status.FromProto(refusal), p.on.address)
	}
	return a, true, nil
}

// encode gives the request its tag. Nothing reads the caller's bytes afterwards.
func (p *pipeline) encode(r *request, timeout time.Duration) ([]byte, error) {
	r.Tag = p.tags.Add(1)
	r.TimeoutMs = uint32(min(max(timeout, time.Millisecond), time.Hour) / 1e6)
	encoded, err := proto.Marshal(&pb.PipelineRequest{Operations: []*request{r}})
	if err != nil {
		return nil, invalid("encode the request: %w", err)
	}
	if len(encoded) > mostMessageBytes {
		return nil, tooLarge("request", len(encoded), mostMessageBytes)
	}
	return encoded, nil
}

func (p *pipeline) enqueue(flights []flight) {
	p.mu.Lock()
	for i := range flights {
		p.open[flights[i].tag] = &flights[i]
		p.queue = append(p.queue, &flights[i])
	}
	p.mu.Unlock()
	select {
	case p.hasQueued <- struct{}{}:
	default:
	}
}

// patience returns how much longer the flights of one caller may take. A busy node answers late, so
// they are lost only if the whole stream is silent, or if one that was sent much later than the
// last of them is answered.
func (p *pipeline) patience(flights []flight, limit time.Duration) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	last := &flights[len(flights)-1]
	if !last.sentAt.IsZero() && p.answered.Sub(last.sentAt) >= limit {
		return 0
	}
	left := limit - min(time.Since(last.queuedAt), time.Since(p.heardAt))
	if left <= 0 {
		p.onSilence()
	}
	return left
}

func (p *pipeline) onSilence() {
	if !p.isRetired.Swap(true) {
		p.on.avoid()
	}
}

// withdraw gives up the flights that have no answer yet, and returns them. The silence adds up over
// flights, so that calls with deadlines below limit leave a frozen node too.
func (p *pipeline) withdraw(flights []flight, limit time.Duration) (unanswered []*flight) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.owedAt.IsZero() && time.Since(p.owedAt) >= limit {
		p.onSilence()
	}
	for i := range flights {
		if f := p.open[flights[i].tag]; f != nil {
			delete(p.open, f.tag)
			unanswered = append(unanswered, f)
		}
	}
	p.closeIfDrained()
	return unanswered
}

// retire keeps new operations away, and closes the connection after the last open one.
func (p *pipeline) retire() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.isRetired.Store(true)
	p.closeIfDrained()
}

func (p *pipeline) closeIfDrained() {
	if len(p.open) == 0 && p.isRetired.Load() {
		p.on.close(brokeOff(p.on.address, "the connection was given up"))
	}
}

func (p *pipeline) send() {
	for {
		select {
		case <-p.hasQueued:
		case <-p.on.life.Done():
			return
		}
		if p.isShared() {
			runtime.Gosched() // The callers that the last answers have woken join this message.
		}
		for encoded := p.takeMessage(); encoded != nil; encoded = p.takeMessage() {
			message := &pb.PipelineRequest{}
			message.ProtoReflect().SetUnknown(encoded)
			if p.stream.SendMsg(message) != nil {
				return // receive learns why.
			}
		}
	}
}

func (p *pipeline) isShared() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.open) > 1
}

// takeMessage joins queued operations. Encoded messages in a row are one message with all their
// repeated fields.
func (p *pipeline) takeMessage() (encoded []byte) {
	p.mu.Lock()
	defer p.mu.Unlock()
	now, taken := time.Now(), 0
	for _, f := range p.queue {
		if encoded != nil &&
			(taken >= mostOperations || len(encoded)+len(f.encoded) > usualMessageBytes) {
			break
		}
		taken++
		if p.open[f.tag] != nil {
			encoded = append(encoded, f.encoded...)
			f.sentAt, f.encoded = now, nil
			if p.owedAt.IsZero() && !f.reserves {
				p.owedAt = now
			}
		}
	}
	clear(p.queue[:taken])
	p.queue = p.queue[taken:]
	return encoded
}

func (p *pipeline) receive() {
	for isFirst := true; ; isFirst = false {
		message := &pb.PipelineResponse{}
		err := p.stream.RecvMsg(message)
		if err == nil {
			p.deliver(message.Answers)
			continue
		}
		// The end of a stream says nothing about its operations, unless it was never admitted.
		s := status.Convert(err)
		err = translate(s, p.on.address)
		wasRefused := isFirst &&
			hasReason(err, ReasonUnauthenticated, ReasonPermissionDenied, ReasonNodeTooOld)
		if !wasRefused && !errors.Is(err, errShed) {
			err = brokeOff(p.on.address, s.Message())
		}
		p.on.close(err)
		return
	}
}

func (p *pipeline) deliver(answers []*answer) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.heardAt, p.owedAt = time.Now(), time.Time{}
	for _, a := range answers {
		// This also learns from an answer that comes after its caller has given up.
		if _, _, err := p.unpack(a); err != nil && cannotServe(err) {
			p.on.avoid()
		}
		f := p.open[a.Tag]
		if f == nil {
			continue
		}
		delete(p.open, a.Tag)
		if f.sentAt.After(p.answered) {
			p.answered = f.sentAt
		}
		if !f.reserves {
			took, usual := int64(p.heardAt.Sub(f.sentAt)), p.usual.Load()
			p.usual.Store(min(took, usual+(took-usual)/16))
		}
		f.answer = a
		f.done <- f
	}
	p.closeIfDrained()
}
