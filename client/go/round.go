package kvd

import (
	"cmp"
	"context"
	"iter"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"
)

// A round is the unit of work of a call with many keys. Its operations have one deadline, and their
// first attempts share one message and one wait for each node. Only an operation whose first
// attempt fails gets a goroutine, in which it goes on like a single call. tests/clients/rules.md
// has the rules, under "Calls with many keys".
type round struct {
	client  *Client
	members []roundMember
	running sync.WaitGroup
}

// A roundMember is one operation of a round, and later its outcome.
type roundMember struct {
	attempts
	answer *answer
	err    error
}

// An outcomeHandler takes the answer to an operation, or its error. An error that it returns ends
// the call.
type outcomeHandler func(*operation, *answer, error) error

// runInRounds takes only as many operations as the next round has. They must be all reads or all
// writes. It passes the outcomes to handle in order, on the caller's goroutine.
func (c *Client) runInRounds(ctx context.Context, operations iter.Seq[operation],
	handle outcomeHandler) error {
	var next []operation
	bytes := 0
	for op := range operations {
		next, bytes = append(next, op), bytes+proto.Size(op.request)
		if len(next) < mostOperations && bytes < usualMessageBytes {
			continue
		}
		if err := c.runRound(ctx, next, handle); err != nil {
			return err
		}
		next, bytes = next[:0], 0
	}
	if len(next) == 0 {
		return nil
	}
	return c.runRound(ctx, next, handle)
}

// runRound returns when all operations have ended.
func (c *Client) runRound(ctx context.Context, operations []operation,
	handle outcomeHandler) (failure error) {
	if err := c.interrupted(ctx); err != nil {
		return operations[0].failed(err)
	}
	r := round{client: c, members: make([]roundMember, len(operations))}
	began, deadline := time.Now(), c.deadline(ctx)
	for i, op := range operations {
		r.members[i].attempts = c.newAttempts(op, began, deadline)
	}
	for at, members := range r.route(ctx) {
		if at != nil {
			r.running.Go(func() { r.tryTogether(ctx, at, members) })
			continue
		}
		for _, m := range members {
			r.running.Go(func() { m.answer, m.err = m.finish(ctx) })
		}
	}
	r.running.Wait()
	for i := range r.members {
		m := &r.members[i]
		failure = moreUrgent(failure, handle(&m.operation, m.answer, m.err))
	}
	return failure
}

// moreUrgent returns the first error, unless only the second is an unknown outcome.
func moreUrgent(first, second error) error {
	if first == nil || as[*UnknownOutcomeError](first) == nil &&
		as[*UnknownOutcomeError](second) != nil {
		return second
	}
	return first
}

// route groups the members by the connection of their first attempt. Those under nil are single
// calls from the start: the large writes, and all if no node can be reached at present.
func (r *round) route(ctx context.Context) map[*connection][]*roundMember {
	calls := r.client.calls
	anyNode, _ := calls.connect(ctx, r.members[0].deadline, nil)
	routes, byOwner := r.client.nodes.routes.Load(), map[string]*connection{}
	connectionFor := func(key string) *connection {
		owner := routes.ownerOf(key)
		if owner == nil || anyNode == nil {
			return anyNode
		}
		if byOwner[*owner] == nil {
			byOwner[*owner] = cmp.Or(calls.toOwner(key), anyNode)
		}
		return byOwner[*owner]
	}
	groups := map[*connection][]*roundMember{}
	for i := range r.members {
		m := &r.members[i]
		var at *connection
		if !m.isLarge() {
			at = connectionFor(m.routingKey())
		}
		groups[at] = append(groups[at], m)
	}
	return groups
}

// tryTogether makes the first attempts of members, which are all reads or all writes.
func (r *round) tryTogether(ctx context.Context, at *connection, members []*roundMember) {
	first, began := members[0], time.Now()
	end := func(index int, result *answer, wasSent bool, err error) {
		m := members[index]
		err = m.judge(at, result, wasSent, err)
		m.report(ctx, at.node, began, err)
		if err == nil {
			m.onAnswer(at, result)
			m.releaseID()
			m.answer = result
			return
		}
		r.running.Go(func() {
			m.onError(ctx, at, err)
			m.answer, m.err = m.finish(ctx)
		})
	}
	limit := at.pipeline.extend(first.limit)
	var base uint64
	var err error
	if first.ownsID() {
		base, err = at.base(ctx, limit, first.deadline)
	}
	if err == nil && !first.mayGoOn(ctx) {
		err = errorf(context.DeadlineExceeded, "not sent to %s", at.address)
	}
	if err != nil {
		for index := range members {
			end(index, nil, false, err)
		}
		return
	}
	requests := make([]*request, len(members))
	for index, m := range members {
		if requests[index] = m.request; m.ownsID() {
			m.id.Base = base
			m.takeID()
		}
	}
	at.pipeline.callEach(ctx, requests, limit, first.deadline, end)
}
