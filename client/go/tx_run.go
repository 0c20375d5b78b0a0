package kvd

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"git.example.org/kvd.git/client/go/internal/pb"
)

// run calls the function once, and commits or drops its writes. It may return a conflictError.
func (tx *Tx) run(function func(*Tx) error) (err error) {
	defer func() {
		if hasReturned := tx.isOver.Swap(true); hasReturned {
			return
		}
		// A panic on confirmed reads is not recovered at all, so it keeps its stack.
		if err = tx.confirm(); err != nil {
			err = unconfirmed(err, fmt.Errorf("panic: %v", recover()))
		}
	}()
	err = function(tx)
	tx.isOver.Store(true)
	switch {
	case err != nil:
		return tx.abandon(err)
	case tx.err != nil:
		return tx.abandon(tx.err)
	case len(tx.written) == 0 && len(tx.required) == 0:
		return tx.confirm()
	}
	return tx.commit()
}

// abandon returns the failure of a run, unless reads from different moments may have caused it.
func (tx *Tx) abandon(failure error) error {
	if errors.Is(failure, context.Canceled) || errors.Is(failure, tx.client.interrupted(tx.ctx)) {
		return failure
	}
	if isOutage(tx.err) && errors.Is(failure, tx.err) {
		return failure
	}
	if err := tx.confirm(); err != nil {
		return unconfirmed(err, failure)
	}
	return failure
}

// unconfirmed does not wrap the failure, or errors.Is would report a state that never existed.
func unconfirmed(err, failure error) error {
	if _, isConflict := err.(conflictError); isConflict {
		return err
	}
	return fmt.Errorf("%w; the transaction has failed on reads that are not confirmed: %v",
		err, failure)
}

// confirm ends a run that does not commit. It checks that the reads show one moment, and releases
// their keys.
func (tx *Tx) confirm() error {
	if len(tx.stamps) > 0 {
		return tx.confirmWithRanges()
	}
	if tx.moments <= 1 {
		tx.release()
		return nil
	}
	keys := tx.keysToRelease()
	now, err := tx.reservation.release(tx.ctx, keys)
	for i, value := range now.GetValues() {
		if seen := tx.read[keys[i]]; seen != nil && seen.Version != value.Version {
			return conflictError{key: keys[i]}
		}
	}
	return err
}

// confirmWithRanges commits only checks. That writes nothing, so it needs no request id.
func (tx *Tx) confirmWithRanges() error {
	defer tx.release()
	items := tx.rangeChecks()
	for key, seen := range tx.read {
		items = append(items, Check(key, IfVersion(seen.Version)))
	}
	op := operation{name: "transaction"}
	checks, err := encodeItems(op.name, items)
	if err != nil {
		return op.failed(err)
	}
	err = tx.client.commit(tx.ctx, op,
		&pb.TransactRequest{Items: checks, Reservation: tx.reservation.token})
	if failed := as[*RangeError](err); failed != nil {
		return conflictError{key: failed.Start, isOfRange: true}
	} else if failed := as[*ConditionError](err); failed != nil {
		return conflictError{key: failed.Key}
	}
	return err
}

func (tx *Tx) rangeChecks() (items []Item) {
	for stamp := range tx.stamps {
		items = append(items, checkUnchanged([]byte(stamp)))
	}
	return items
}

// checkUnchanged is the condition that the range of a scanned page has not changed.
func checkUnchanged(stamp []byte) Item {
	return Item{ofRange: &pb.RangeCheck{Is: &pb.RangeCheck_Unchanged{Unchanged: stamp}}}
}

// release ends the reservation of this run, if it still has one. If that fails, it lapses.
func (tx *Tx) release() {
	if tx.reservation.isHeld {
		ctx, cancel := context.WithTimeout(tx.ctx, reservationLasts)
		defer cancel()
		tx.reservation.release(ctx, tx.keysToRelease())
	}
}

func (tx *Tx) keysToRelease() []string {
	if len(tx.fetched) > mostItems {
		return keysOf(tx.read)
	}
	return keysOf(tx.fetched)
}

func (tx *Tx) commit() error {
	op, items, err := newBatch("transaction", tx.items(tx.reservation.isHeld), nil)
	if err != nil { // The unused keys may be what breaks a limit.
		op, items, err = newBatch("transaction", tx.items(false), nil)
	}
	if err != nil {
		return tx.abandon(op.failed(err))
	}
	op.commit = &pb.TransactRequest{Items: items, RequestId: op.id,
		Reservation: tx.reservation.token}
	err = tx.client.commit(tx.ctx, op, op.commit)
	if failed := as[*RangeError](err); failed != nil {
		tx.release() // The next run begins only after a pause.
		return conflictError{key: failed.Start, isAtCommit: true, isOfRange: true}
	}
	if failed := as[*ConditionError](err); failed != nil {
		if err = tx.explain(failed); errors.Is(err, ErrLockLost) {
			tx.release()
		}
		return err
	}
	if as[*RefusedError](err) != nil && !isOutage(err) {
		return tx.abandon(err)
	}
	return err
}

// items returns the writes with their conditions. withUnused adds checks of the keys that were
// fetched in vain, by which the commit ends their reservation.
func (tx *Tx) items(withUnused bool) (items []Item) {
	for _, key := range distinct(keysOf(tx.written), keysOf(tx.fetched), keysOf(tx.required)) {
		item, isWritten := tx.written[key]
		if !isWritten {
			item = Check(key)
		}
		seen, lock := tx.read[key], tx.required[key]
		isUnused := !isWritten && seen == nil && lock == nil
		if seen != nil || isUnused {
			item.write.IfVersion = &tx.fetched[key].Version
		}
		if lock != nil {
			item.write.IfValue = lock.value
		}
		if withUnused || !isUnused {
			items = append(items, item)
		}
	}
	return append(items, tx.rangeChecks()...)
}

// explain tells a lost lock from a conflict. If the run has read the key of its lock, a renewal is
// a conflict too.
func (tx *Tx) explain(failed *ConditionError) error {
	seen, lock := tx.read[failed.Key], tx.required[failed.Key]
	if lock != nil && (seen == nil || seen.Version == failed.ActualVersion) {
		return lock.lost(whyGone + "; the transaction is not written")
	}
	return conflictError{key: failed.Key, isAtCommit: true}
}

func keysOf[V any](byKey map[string]V) []string { return slices.Collect(maps.Keys(byKey)) }
