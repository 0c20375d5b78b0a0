package kvd

import (
	"bytes"
	"cmp"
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
	case len(tx.written) == 0 && len(tx.appended) == 0 && len(tx.required) == 0:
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
		return tx.confirmByCommit()
	}
	if tx.moments <= 1 {
		tx.release()
		return nil
	}
	keys := tx.keysToRelease()
	needsValues := slices.ContainsFunc(keys, func(key string) bool {
		return isComparedByValue(tx.read[key])
	})
	now, err := tx.reservation.release(tx.ctx, keys, !needsValues)
	if needsValues && hasReason(err, ReasonValueTooLarge) {
		return tx.confirmByCommit()
	}
	for i, value := range now.GetValues() {
		if seen := tx.read[keys[i]]; seen != nil && hasChanged(seen, value) {
			return conflictError{key: keys[i]}
		}
	}
	return err
}

// isComparedByValue says whether a key that was only read may be renewed without a conflict.
func isComparedByValue(seen *pb.GetResponse) bool {
	return seen.GetExpiresAtMs() != 0 && len(seen.Value) <= mostIfValueBytes
}

func hasChanged(seen, now *pb.GetResponse) bool {
	isRenewed := isComparedByValue(seen) && now.Found && !now.HasParts &&
		bytes.Equal(seen.Value, now.Value)
	return seen.Version != now.Version && !isRenewed
}

// ignoreRenewals lets the checks of expiring keys compare values instead of versions, as far as the
// commit has room for these values.
func (tx *Tx) ignoreRenewals(items []Item) {
	room := mostValueBytes
	for _, item := range items {
		room -= item.size() + len(item.ofRange.GetUnchanged())
	}
	for _, item := range items {
		seen := tx.fetched[item.key]
		if item.write.GetCheck() == nil || item.write.IfVersion == nil || !isComparedByValue(seen) {
			continue
		}
		if guard := item.write.IfValue; guard != nil {
			if bytes.Equal(guard, seen.Value) {
				item.write.IfVersion = nil
			}
		} else if len(seen.Value) <= room {
			room -= len(seen.Value)
			item.write.IfVersion, item.write.IfValue = nil, append([]byte{}, seen.Value...)
		}
	}
}

// confirmByCommit commits only checks. That writes nothing, so it needs no request id.
func (tx *Tx) confirmByCommit() error {
	defer tx.release()
	items := tx.rangeChecks()
	for key, seen := range tx.read {
		items = append(items, Check(key, IfVersion(seen.Version)))
	}
	tx.ignoreRenewals(items)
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
	if tx.reservation.isHeld || len(tx.reservation.heldRanges) > 0 {
		ctx, cancel := context.WithTimeout(tx.ctx, reservationLasts)
		defer cancel()
		tx.reservation.release(ctx, tx.keysToRelease(), true)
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
	if err = cmp.Or(tx.checkAppends(), err); err != nil {
		return tx.abandon(op.failed(err))
	}
	op.commit = &pb.TransactRequest{Items: items, RequestId: op.id,
		Reservation: tx.reservation.token}
	err = tx.client.commit(tx.ctx, op, op.commit)
	if err == nil {
		unchecked := slices.DeleteFunc(slices.Clone(tx.reservation.heldRanges), tx.checksStartOf)
		tx.reservation.releaseRanges(tx.ctx, unchecked)
	}
	if failed := as[*RangeError](err); failed != nil {
		return conflictError{key: failed.Start, isAtCommit: true, isOfRange: true}
	}
	if failed := as[*ConditionError](err); failed != nil {
		if err = tx.explain(failed, items); errors.Is(err, ErrLockLost) {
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
	keys := distinct(keysOf(tx.written), keysOf(tx.appended), keysOf(tx.fetched),
		keysOf(tx.required))
	for _, key := range keys {
		item, isWritten := tx.written[key]
		appends := tx.appended[key]
		if len(appends) > 0 { // The first append carries the conditions of the counter.
			item, isWritten, appends = appends[0], true, appends[1:]
		} else if !isWritten {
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
			items = append(append(items, item), appends...)
		}
	}
	items = append(items, tx.rangeChecks()...)
	tx.ignoreRenewals(items)
	return items
}

// explain tells a lost lock from a conflict. If the commit has compared the version of the lock's
// key too, another version may be only a renewal.
func (tx *Tx) explain(failed *ConditionError, items []*pb.BatchItem) error {
	hasOtherVersion := slices.ContainsFunc(items, func(item *pb.BatchItem) bool {
		w := item.GetWrite()
		return string(item.Key) == failed.Key && w != nil && w.IfVersion != nil &&
			*w.IfVersion != failed.ActualVersion
	})
	if lock := tx.required[failed.Key]; lock != nil && !hasOtherVersion {
		return lock.lost(whyGone + "; the transaction is not written")
	}
	return conflictError{key: failed.Key, isAtCommit: true}
}

func keysOf[V any](byKey map[string]V) []string { return slices.Collect(maps.Keys(byKey)) }
