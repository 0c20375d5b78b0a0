package kvd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"time"

	"google.golang.org/protobuf/proto"

	"git.example.org/kvd.git/client/go/internal/pb"
)

const (
	firstLimit    = 300 * time.Millisecond // Of an attempt's silence.
	longestLimit  = 64 * firstLimit
	pageFactor    = 5
	reserveFactor = 10
	firstPause    = 5 * time.Millisecond
	longestPause  = 50 * time.Millisecond
	leastTime     = 50 * time.Millisecond // With less, a write would risk an unknown outcome.

	// How long a new client dials an endpoint that hangs up. It may be a balancer with a dead
	// target, but also a node that wants TLS.
	hangUpPatience = time.Second
)

// An operation is what a call sends.
type operation struct {
	name, key string // For errors. The key may be empty. See also routingKey.
	request   *request
	id        *pb.RequestId // Within request. Nil for a read.
	isRepeat  bool          // The caller gave the id, so the write may have been applied before.

	commit   *pb.TransactRequest // Set if Settle is to repeat the write.
	snapshot *snapshotCall       // Instead of request.
	advice   string              // What to do after an unknown outcome, if not to repeat the id.

	positions *map[string]uint64 // See WithPositions.
}

// writes says whether an attempt without an answer leaves the outcome unknown.
func (op operation) writes() bool { return op.id != nil || op.request.GetTrimEvents() != nil }

// routingKey returns the key whose owner should get the first attempt. It is empty if any node will
// do. Scans of all partitions stay at one node, where concurrent ones share their work.
func (op operation) routingKey() string {
	if items := op.request.GetBatch().GetItems(); len(items) > 0 {
		return string(items[0].Key)
	}
	if items := op.request.GetTransact().GetItems(); len(items) > 0 {
		return string(items[0].Key)
	}
	if op.request.GetScan() != nil && tagOf(op.key) == "" {
		return ""
	}
	return op.key
}

// firstSilenceLimit returns how much longer than usual the first attempt may stay unanswered.
func (op operation) firstSilenceLimit() time.Duration {
	r := op.request
	switch {
	case r.GetScan() != nil, op.snapshot != nil, hasRanges(r.GetTransact()),
		len(r.GetRead().GetKeys()) > mostItems, r.GetReadEvents() != nil, r.GetTrimEvents() != nil:
		return pageFactor * firstLimit
	case r.GetRead().GetReserve():
		return reserveFactor * firstLimit
	}
	return firstLimit
}

// attempts decides whether, where and when an operation is sent again, and how it fails.
type attempts struct {
	operation
	client          *Client
	began, deadline time.Time
	limit, pause    time.Duration
	passedOver      []node
	writeBytes      int
	hasTakenID      bool
	reported        int // How many attempts the hook has seen.

	last        error // Of the last attempt at a node.
	refusal     error // The last one, which says more than a later timeout.
	unreachable error
	unanswered  bool // An attempt of the write may have been applied.
	isFinal     bool // The last error rules out further attempts.
}

// run sends an operation until it is answered or has failed.
func (c *Client) run(ctx context.Context, op operation) (*answer, error) {
	if err := c.interrupted(ctx); err != nil && !op.isRepeat || err == ErrClosed {
		return nil, op.failed(err)
	}
	a := c.newAttempts(op, time.Now(), c.deadline(ctx))
	return a.finish(ctx)
}

func (c *Client) newAttempts(op operation, began, deadline time.Time) attempts {
	a := attempts{operation: op, client: c, began: began, deadline: deadline,
		limit: op.firstSilenceLimit(), pause: firstPause}
	if op.id != nil {
		a.writeBytes = proto.Size(op.request)
	}
	return a
}

// finish makes the remaining attempts.
func (a *attempts) finish(ctx context.Context) (*answer, error) {
	defer a.releaseID()
	for a.mayGoOn(ctx) {
		at, err := a.connect(ctx)
		if err != nil {
			a.onUnreachable(ctx, err)
		} else if answer, err := a.tryInWindow(ctx, at); err != nil {
			a.onError(ctx, at, err)
		} else {
			a.onAnswer(at, answer)
			return answer, nil
		}
	}
	return nil, a.failed(a.conclude(ctx))
}

func (op operation) failed(err error) error {
	if op.key == "" {
		return during(op.name, err)
	}
	return during(op.name+" "+quote(op.key), err)
}

func (a *attempts) ownsID() bool { return a.id != nil && !a.isRepeat }

func (a *attempts) takeID() {
	a.client.ids.begin(a.id)
	a.hasTakenID = true
}

// releaseID must be called once, when the operation has ended.
func (a *attempts) releaseID() {
	if a.hasTakenID {
		a.client.ids.end(a.id, a.unanswered)
	}
}

func (a *attempts) isLarge() bool { return a.writeBytes > smallWriteBytes }

func (a *attempts) mayGoOn(ctx context.Context) bool {
	least := time.Duration(0)
	if a.writes() && a.refusal != nil && !a.unanswered {
		least = leastTime
	}
	return !a.isFinal && time.Until(a.deadline) > least && a.client.interrupted(ctx) == nil
}

// connect prefers the owner of the key for the first attempt.
func (a *attempts) connect(ctx context.Context) (*connection, error) {
	isRenewal := a.name == renewal
	if a.last == nil && !isRenewal {
		if owner := a.client.calls.toOwner(a.routingKey()); owner != nil {
			return owner, nil
		}
	}
	began := time.Now()
	at, err := a.client.calls.connect(ctx, a.deadline, a.passedOver)
	if err == nil && isRenewal {
		return a.client.renewals.insteadOf(at), nil
	}
	if err != nil && len(a.passedOver) == 0 {
		a.report(ctx, a.client.nodes.endpoints[0], began, err)
	}
	return at, err
}

// tryInWindow lets a large write wait for its turn.
func (a *attempts) tryInWindow(ctx context.Context, at *connection) (*answer, error) {
	if !a.isLarge() {
		return a.try(ctx, at)
	}
	slot, how := at.window.enter(a.writeBytes, a.deadline, a.unanswered, time.Now()), noFeedback
	defer func() { at.window.leave(slot, how, time.Now()) }()
	isAdmitted := slot.await(ctx, at.life)
	if !a.mayGoOn(ctx) {
		return nil, notSent(at.address)
	}
	if !isAdmitted || !at.isUsable() {
		return nil, brokeOff(at.address, "the write was not sent yet")
	}
	answer, err := a.try(ctx, at)
	if err == nil {
		how = answered
	} else if hasReason(err, ReasonOverloaded) || isOutage(err) && as[*RefusedError](err) == nil {
		how = congested
	}
	return answer, err
}

func (a *attempts) try(ctx context.Context, at *connection) (_ *answer, err error) {
	if a.client.onAttempt != nil {
		defer func(began time.Time) { a.report(ctx, at.node, began, err) }(time.Now())
	}
	limit := at.pipeline.extend(a.limit)
	if a.snapshot != nil {
		return nil, a.snapshot.try(ctx, at, limit, a.deadline)
	}
	if a.ownsID() && a.id.Base == 0 && !a.unanswered {
		if a.id.Base, err = at.base(ctx, limit, a.deadline); err != nil {
			return nil, err
		}
	}
	if a.ownsID() && !a.hasTakenID {
		a.takeID()
	}
	answer, wasSent, err := at.pipeline.call(ctx, a.request, limit, a.deadline)
	return answer, a.judge(at, answer, wasSent, err)
}

// judge returns the error of an attempt, and notes whether a write may have been applied.
func (a *attempts) judge(at *connection, answer *answer, wasSent bool, err error) error {
	if err == nil {
		err = checkAnswer(a.request, answer, at.address)
	}
	if err != nil && a.writes() && wasSent && as[*RefusedError](err) == nil {
		a.unanswered = true
	}
	return err
}

// checkAnswer keeps a faulty answer from being read as an absent key or a failed condition,
// and from making a reader skip events.
func checkAnswer(r *request, a *answer, endpoint string) error {
	keys, values := len(r.GetRead().GetKeys()), len(a.GetRead().GetValues())
	fits := values == keys
	if len(a.GetRead().GetSnapshot()) > 0 { // Further pieces follow.
		fits = r.GetRead().GetAcceptsPieces() && values > 0 && values < keys
	}
	if read := r.GetReadEvents(); read != nil {
		fits = continuesLog(read, a.GetReadEvents())
	}
	if a.Result == nil || !fits {
		return errorf(ErrUnreachable, "%s answered something that does not fit", endpoint)
	}
	return nil
}

func (a *attempts) onAnswer(at *connection, answer *answer) {
	a.unanswered = false
	a.client.nodes.onAnswer(at, a.request, answer)
}

func (a *attempts) onError(ctx context.Context, at *connection, err error) {
	a.last = err
	refusal := as[*RefusedError](err)
	if refusal == nil {
		if errors.Is(err, errSilent) {
			a.limit = min(2*a.limit, longestLimit)
		}
		if errors.Is(err, errShed) {
			a.backOff(ctx)
		}
		a.isFinal = errors.Is(err, ErrInvalid)
		a.passedOver = append(a.passedOver, at.node)
		return
	}
	a.refusal = err
	switch {
	case refusal.Reason == ReasonOverloaded && refusal.RetryAfter > 0:
		a.sleep(ctx, refusal.RetryAfter)
	case isOutage(err):
		a.passedOver = append(a.passedOver, at.node)
	case refusal.Reason == ReasonBaseTooOld && a.ownsID() && !a.unanswered:
		old := a.id.Base
		if a.id.Base, _ = strconv.ParseUint(refusal.Metadata["base"], 10, 64); a.id.Base == old {
			a.passedOver = append(a.passedOver, at.node)
		}
		if old != 0 {
			at.issued.Store(nil)
		}
	case refusal.Reason == ReasonUnauthenticated:
		at.pipeline.retire() // The next call may find a renewed certificate.
		a.isFinal = true
	default:
		a.isFinal = true
	}
}

// onUnreachable ends a round over all nodes.
func (a *attempts) onUnreachable(ctx context.Context, err error) {
	// A refusal says more than a later round, which the deadline may have cut short.
	hasRefusal := as[*RefusedError](a.unreachable) != nil
	if as[*RefusedError](err) != nil || len(a.passedOver) == 0 && !hasRefusal {
		a.unreachable = err
	}
	hungUp := errors.Is(err, errHungUp) && time.Since(a.began) < hangUpPatience
	isTooOld := hasReason(err, ReasonNodeTooOld) && !isOutage(err) && a.last == nil
	if isTooOld || !a.client.nodes.reached.Load() && !errors.Is(err, errSlow) && !hungUp {
		a.isFinal = true
		return
	}
	a.passedOver = nil
	a.backOff(ctx)
}

func (a *attempts) backOff(ctx context.Context) {
	a.sleep(ctx, jitter(a.pause))
	a.pause = min(2*a.pause, longestPause)
}

func (a *attempts) sleep(ctx context.Context, pause time.Duration) {
	a.client.sleep(ctx, min(pause, time.Until(a.deadline)))
}

// jitter keeps clients that have failed together from returning together.
func jitter(longest time.Duration) time.Duration { return longest/2 + rand.N(longest/2+1) }

// conclude returns the error of an operation that makes no further attempt.
func (a *attempts) conclude(ctx context.Context) error {
	cause := cmp.Or(a.client.interrupted(ctx), context.DeadlineExceeded)
	isForgotten := hasReason(a.last, ReasonBaseTooOld)
	wasRefused := a.isFinal && a.last != nil
	switch {
	case a.unanswered, a.isRepeat && (!wasRefused || isForgotten):
		unknown := &UnknownOutcomeError{why: a.noAnswer(cause), cause: cause, commit: a.commit,
			advice: a.advice}
		if wasRefused {
			unknown.why, unknown.cause = a.last.Error()+", but it was sent before", nil
		}
		if a.id != nil && !isForgotten {
			unknown.RequestID = formatRequestID(a.id)
		}
		return unknown
	case wasRefused:
		return a.last
	case cause != context.DeadlineExceeded:
		return cause
	case a.refusal != nil:
		return a.refusal
	case a.unreachable != nil && !errors.Is(a.last, cause):
		return a.unreachable
	case errors.Is(a.last, errNotSent):
		return a.last
	}
	return errorf(cause, "%s", a.noAnswer(cause))
}

func (a *attempts) noAnswer(cause error) string {
	if cause != context.DeadlineExceeded {
		return cause.Error()
	}
	text := fmt.Sprint("no answer after ", time.Since(a.began).Round(10*time.Millisecond))
	if detail := cmp.Or(a.refusal, a.last, a.unreachable); detail != nil {
		text += fmt.Sprintf(" (%v)", detail)
	}
	return text
}
