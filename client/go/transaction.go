package kvd

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"time"

	"git.example.org/kvd.git/client/go/internal/pb"
)

const longestConflictPause = 500 * time.Millisecond

// Transact runs a function, and commits its writes if no key or range that it read has changed.
// Otherwise it runs the function again, so the function must have no other effects. After a
// conflict, the transactions of a key or a range take turns. If conflicts last until the deadline,
// it fails with [ReasonOverloaded].
//
// The renewal of a key with a TTL is no conflict, if the key has at most 4 KiB and the function has
// only read it.
//
// An error or a panic of the function drops its writes, and is passed on. But separate reads may
// see different moments, so Transact confirms them first. A changed key is a conflict. If they
// cannot be confirmed, Transact returns that failure, which only quotes the function's.
//
// After an [UnknownOutcomeError], call [Client.Settle].
func (c *Client) Transact(ctx context.Context, function func(*Tx) error) error {
	deadline := c.deadline(ctx)
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	reservation := &reservation{client: c}
	for runs := 1; ; runs++ {
		if err := c.interrupted(ctx); err != nil {
			return during("transaction", err)
		}
		began, tx := time.Now(), newTx(ctx, reservation)
		err := tx.run(function)
		conflict, isConflict := err.(conflictError)
		if !isConflict {
			return err
		}
		// Reads that could not be confirmed are repeated as one read, which needs no confirmation.
		// If that does not help, the function chooses keys by what it reads, and has to reserve.
		if !conflict.isAtCommit && !conflict.isOfRange {
			reservation.expected = keysOf(tx.read)
			if runs == 1 && time.Until(deadline) > leastTime {
				continue
			}
		}
		took := time.Since(began) - reservation.waited
		pause := rand.N(min(took<<min(runs-1, 3), longestConflictPause) + 1)
		if reservation.expect(ctx, keysOf(tx.read), tx.asked, conflict.isOfRange) {
			pause = 0
		} else {
			tx.release() // Nobody is to wait for this call while it pauses.
		}
		// A commit that is cut short would have an unknown outcome.
		if pause+2*took+leastTime >= time.Until(deadline) {
			tx.release()
			return during("transaction", tooManyConflicts(conflict, runs))
		}
		c.sleep(ctx, pause)
	}
}

// A conflictError ends a run, and never leaves Transact.
type conflictError struct {
	key        string
	isAtCommit bool
	isOfRange  bool // Then key is its start.
}

func (e conflictError) Error() string { return "key " + quote(e.key) + " has changed" }

func tooManyConflicts(last conflictError, runs int) error {
	what := "of key"
	if last.isOfRange {
		what = "in the range from"
	}
	often := fmt.Sprintf("%d times, and each time", runs)
	if runs == 1 {
		often = "once, and"
	}
	message := fmt.Sprintf("the transaction ran %s another write came first, "+
		"last %s %s; not written; allow it more time", often, what, quote(last.key))
	return &RefusedError{Reason: ReasonOverloaded, Message: message,
		Metadata: map[string]string{"conflicts": strconv.Itoa(runs)}}
}

// Settle decides an [UnknownOutcomeError] of [Client.Transact], by sending the same commit again.
// If that is committed, the last run of the function has taken effect once. If not, it never will,
// and the transaction may begin anew. Otherwise the error is an unknown outcome to settle later.
func (c *Client) Settle(ctx context.Context, failure error) (committed bool, _ error) {
	unknown := as[*UnknownOutcomeError](failure)
	if unknown == nil || unknown.commit == nil {
		return false, during("settle",
			invalid("give it an UnknownOutcomeError of Transact, not: %v", failure))
	}
	op := operation{name: "settle", id: unknown.commit.RequestId, isRepeat: true,
		commit: unknown.commit}
	err := c.commit(ctx, op, &pb.TransactRequest{Items: op.commit.Items, RequestId: op.id})
	if err == nil || errors.Is(err, ErrConditionFailed) {
		return err == nil, nil
	}
	if as[*UnknownOutcomeError](err) != nil {
		return false, err
	}
	// A refusal of the repetition says nothing about the first commit.
	return false, &UnknownOutcomeError{RequestID: unknown.RequestID, why: err.Error(),
		cause: c.interrupted(ctx), commit: op.commit}
}
