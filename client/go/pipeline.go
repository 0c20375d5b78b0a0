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
	done     chan *answer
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
	_ *answer, wasSent bool, _ error) {
	f, err := p.enqueue(r, deadline)
	if err != nil {
		return nil, false, err
	}
	timer := time.NewTimer(min(limit, deadline.Sub(f.queuedAt)))
	defer timer.Stop()
	for err == nil {
		select {
		case a := <-f.done:
			return p.unpack(a)
		case <-p.on.life.Done():
			err = context.Cause(p.on.life)
		case <-ctx.Done():
			err = ctx.Err()
		case <-timer.C:
			if left := min(p.patience(f, limit), time.Until(deadline)); left > 0 {
				timer.Reset(left)
			} else {
				err = silence(p.on.address)
			}
		}
	}
	if !p.withdraw(f, limit) {
		return p.unpack(<-f.done)
	}
	return nil, !f.sentAt.IsZero(), err
}

func (p *pipeline) unpack(a *answer) (*answer, bool, error) {
	if refusal := a.GetRefusal(); refusal != nil {
		return nil, true, translate(status.FromProto(refusal), p.on.address)
	}
	return a, true, nil
}

// enqueue encodes the request at once, so nothing reads the caller's bytes after its call.
func (p *pipeline) enqueue(r *request, deadline time.Time) (*flight, error) {
	f := &flight{tag: p.tags.Add(1), queuedAt: time.Now(), done: make(chan *answer, 1),
		reserves: r.GetRead().GetReserve()}
	r.Tag = f.tag
	r.TimeoutMs = uint32(min(max(deadline.Sub(f.queuedAt), time.Millisecond), time.Hour) / 1e6)
	var err error
	if f.encoded, err = proto.Marshal(&pb.PipelineRequest{Operations: []*request{r}}); err != nil {
		return nil, invalid("encode the request: %w", err)
	}
	if len(f.encoded) > mostMessageBytes {
		return nil, tooLarge("request", len(f.encoded), mostMessageBytes)
	}
	p.mu.Lock()
	p.open[f.tag] = f
	p.queue = append(p.queue, f)
	p.mu.Unlock()
	select {
	case p.hasQueued <- struct{}{}:
	default:
	}
	return f, nil
}

// patience returns how much longer a flight may take. A busy node answers late, so a flight is lost
// only if the whole stream is silent, or if one that was sent much later is answered.
func (p *pipeline) patience(f *flight, limit time.Duration) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !f.sentAt.IsZero() && p.answered.Sub(f.sentAt) >= limit {
		return 0
	}
	left := limit - min(time.Since(f.queuedAt), time.Since(p.heardAt))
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

// withdraw returns false if the flight was answered meanwhile. The silence adds up over flights, so
// that calls with deadlines below limit leave a frozen node too.
func (p *pipeline) withdraw(f *flight, limit time.Duration) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.owedAt.IsZero() && time.Since(p.owedAt) >= limit {
		p.onSilence()
	}
	_, isOpen := p.open[f.tag]
	delete(p.open, f.tag)
	p.closeIfDrained()
	return isOpen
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
		f.done <- a
	}
	p.closeIfDrained()
}
