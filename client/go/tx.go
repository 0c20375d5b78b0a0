package kvd

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"sync/atomic"

	"git.example.org/kvd.git/client/go/internal/pb"
)

var errTxOver = during("transaction",
	invalid("the Tx is used after its function has returned; finish all work before returning"))

// A Tx is one run of the function of [Client.Transact]. It is not safe for concurrent use. Once the
// function has returned, its reads fail with [ErrInvalid], and its other methods panic.
type Tx struct {
	client      *Client
	ctx         context.Context
	reservation *reservation
	fetched     map[string]*pb.GetResponse // An absent key has version 0.
	read        map[string]*pb.GetResponse // The part of fetched that the function has seen.
	written     map[string]Item
	appended    map[string][]Item // By log.
	required    map[string]*Lock
	asked       []Range // The ranges that the function has asked to scan.
	scans       []scanned
	stamps      map[string]int // Of all scans, with the number of keys of each.
	moments     int            // How many calls have filled fetched.
	err         error          // The first failure, which the function cannot ignore.
	isOver      atomic.Bool
}

func newTx(ctx context.Context, r *reservation) *Tx {
	r.beginRun()
	return &Tx{client: r.client, ctx: ctx, reservation: r, fetched: map[string]*pb.GetResponse{},
		read: map[string]*pb.GetResponse{}, written: map[string]Item{},
		appended: map[string][]Item{}, required: map[string]*Lock{}}
}

// Get returns the value of a key, or [ErrNotFound]. It sees the writes of this run, and gives the
// same answer for a key that it has read before.
func (tx *Tx) Get(key string) ([]byte, error) {
	values, err := tx.GetMany([]string{key})
	value, found := values[key]
	if err == nil && !found {
		return nil, ErrNotFound
	}
	return value, err
}

// GetMany is like [Tx.Get], with one call for all keys. Absent keys are left out.
func (tx *Tx) GetMany(keys []string) (map[string][]byte, error) {
	if tx.isOver.Load() {
		return nil, errTxOver
	}
	if tx.fetch(keys); tx.err != nil {
		return nil, tx.err
	}
	values := map[string][]byte{}
	for _, key := range keys {
		if value, exists := tx.see(key); tx.err != nil {
			return nil, tx.err
		} else if exists {
			values[key] = bytes.Clone(value)
		}
	}
	return values, nil
}

func (tx *Tx) fetch(keys []string) {
	keys = slices.DeleteFunc(distinct(keys), func(key string) bool {
		return tx.fetched[key] != nil || tx.isReplaced(key) || tx.fromScans(key) != nil
	})
	if tx.err != nil || len(keys) == 0 {
		return
	}
	tx.keep(tx.reservation.read(tx.ctx, keys, nil))
}

// keep takes the result of a read.
func (tx *Tx) keep(keys []string, response *pb.ReadResponse, err error) {
	if tx.err = err; err != nil || len(keys) == 0 {
		return
	}
	for i, key := range keys {
		tx.fetched[key] = response.Values[i]
	}
	tx.moments++
}

// isReplaced says whether a write of this run hides the stored value of a key.
func (tx *Tx) isReplaced(key string) bool {
	own := tx.written[key].write
	return own != nil && own.GetIncrement() == nil
}

// see returns a fetched, scanned or replaced key as the writes of this run leave it.
func (tx *Tx) see(key string) (value []byte, exists bool) {
	stored := tx.fromScans(key)
	if stored == nil && !tx.isReplaced(key) {
		stored = tx.fetched[key]
		tx.read[key] = stored
	}
	return tx.overlay(key, stored)
}

func (tx *Tx) overlay(key string, stored *pb.GetResponse) (value []byte, exists bool) {
	own := tx.written[key].write
	if tx.isReplaced(key) {
		return own.GetPut().GetValue(), own.GetPut() != nil
	}
	if own == nil {
		return stored.Value, stored.Found
	}
	if !stored.Found {
		return decimal(own.GetIncrement().GetBy()), true
	}
	return tx.addTo(key, stored.Value, own.GetIncrement().GetBy()), true
}

// Put sets a key at the commit. It takes an expiry option, but no condition.
func (tx *Tx) Put(key string, value []byte, options ...WriteOption) {
	tx.mustBeRunning()
	item := Put(key, value, options...)
	if item.hasCondition() {
		item.err = invalid("a put of a function takes no condition; get the key instead")
	}
	tx.written[key] = item
}

// Delete removes a key at the commit.
func (tx *Tx) Delete(key string) {
	tx.mustBeRunning()
	tx.written[key] = Delete(key)
}

// Increment adds to a decimal number at the commit. It does not read the key, so other writes of
// the key are no conflict. If the value is not a number, or the sum overflows, the transaction
// fails with [ReasonBadRequest].
func (tx *Tx) Increment(key string, by int64) {
	tx.mustBeRunning()
	switch own := tx.written[key].write; {
	case own.GetPut() != nil:
		own.GetPut().Value = tx.addTo(key, own.GetPut().Value, by)
	case own.GetDelete() != nil:
		tx.written[key] = Put(key, decimal(by))
	default:
		tx.written[key] = Increment(key, tx.add(key, own.GetIncrement().GetBy(), by))
	}
}

// Require makes [Lock.Guard] a condition of the commit, even if the run writes nothing. If it does
// not hold, Transact fails with [ErrLockLost], and does not run the function again.
func (tx *Tx) Require(lock *Lock) {
	tx.mustBeRunning()
	if other := tx.required[lock.key]; other != nil && other != lock {
		tx.err = cmp.Or(tx.err, lock.lost("the transaction requires two holders of it"))
	}
	tx.required[lock.key] = lock
}

func (tx *Tx) mustBeRunning() {
	if tx.isOver.Load() {
		panic(errTxOver)
	}
}

func decimal(number int64) []byte { return strconv.AppendInt(nil, number, 10) }

// addTo increments a value by the rules of the nodes.
func (tx *Tx) addTo(key string, value []byte, by int64) []byte {
	number, err := strconv.ParseInt(string(value), 10, 64)
	if err != nil || value[0] == '+' {
		tx.refuseIncrement(key, "the value is not a decimal 64-bit number")
	}
	return decimal(tx.add(key, number, by))
}

func (tx *Tx) add(key string, number, by int64) int64 {
	sum := number + by
	if (sum < number) != (by < 0) {
		tx.refuseIncrement(key, "the sum does not fit a 64-bit number")
	}
	return sum
}

func (tx *Tx) refuseIncrement(key, why string) {
	refusal := &RefusedError{Reason: ReasonBadRequest,
		Message: fmt.Sprintf("increment %s: %s; not written", quote(key), why)}
	tx.err = cmp.Or(tx.err, during("transaction", refusal))
}
