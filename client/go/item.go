package kvd

import (
	"bytes"
	"fmt"
	"strconv"
	"time"

	"git.example.org/kvd.git/client/go/internal/pb"
)

const (
	mostValueBytes   = 4 << 20 // Also of a batch.
	mostIfValueBytes = 4 << 10
	mostItems        = 1000
)

// An Item is what [Client.Batch] or [Client.Commit] does with one key.
type Item struct {
	key       string
	write     *pb.KeyWrite
	ofRange   *pb.RangeCheck // Instead of key and write.
	requestID *string
	positions *map[string]uint64 // See WithPositions.
	err       error              // The first mistake in the options.
}

// Put returns an item that sets a key. It copies the value.
func Put(key string, value []byte, options ...WriteOption) Item {
	return putWithoutCopy(key, bytes.Clone(value), options)
}

func putWithoutCopy(key string, value []byte, options []WriteOption) Item {
	put := &pb.KeyWrite_Put_{Put: &pb.KeyWrite_Put{Value: value}}
	return newItem(key, &pb.KeyWrite{Action: put}, options)
}

// Delete returns an item that removes a key.
func Delete(key string, options ...WriteOption) Item {
	deletion := &pb.KeyWrite_Delete_{Delete: &pb.KeyWrite_Delete{}}
	return newItem(key, &pb.KeyWrite{Action: deletion}, options)
}

// Increment returns an item that adds to a decimal number, like [Client.Increment]. If the value is
// not a number, or the sum overflows, no item is written.
func Increment(key string, by int64, options ...WriteOption) Item {
	increment := &pb.KeyWrite_Increment_{Increment: &pb.KeyWrite_Increment{By: &by}}
	return newItem(key, &pb.KeyWrite{Action: increment}, options)
}

// Touch returns an item that changes the expiry time of a key. An absent key is a failed condition.
func Touch(key string, options ...WriteOption) Item {
	touch := &pb.KeyWrite_Touch_{Touch: &pb.KeyWrite_Touch{}}
	return newItem(key, &pb.KeyWrite{Action: touch}, options)
}

// Check returns an item that writes nothing, but whose conditions must hold.
func Check(key string, conditions ...WriteOption) Item {
	check := &pb.KeyWrite_Check_{Check: &pb.KeyWrite_Check{}}
	return newItem(key, &pb.KeyWrite{Action: check}, conditions)
}

// CheckEmpty returns an item for [Client.Commit] whose condition is that a range has no key before
// the commit's own writes. If it has one, the commit fails with a [RangeError].
func CheckEmpty(r Range) Item {
	empty := &pb.RangeCheck_Empty{Empty: r.encode()}
	return Item{ofRange: &pb.RangeCheck{Is: empty}, err: r.check()}
}

func newItem(key string, write *pb.KeyWrite, options []WriteOption) Item {
	item := Item{key: key, write: write}
	for _, option := range options {
		if item.err == nil && option != nil {
			item.err = option(&item)
		}
	}
	return item
}

// A WriteOption is a condition, an expiry time or a request id. All conditions of a write must
// hold, or it fails with a [ConditionError].
type WriteOption func(*Item) error

// IfVersion holds if the key has this version. 0 means that it is absent.
func IfVersion(version uint64) WriteOption {
	return func(i *Item) error { i.write.IfVersion = &version; return nil }
}

// IfExists holds if the key exists.
func IfExists() WriteOption { return ifExists(true) }

// IfAbsent holds if the key does not exist.
func IfAbsent() WriteOption { return ifExists(false) }

func ifExists(exists bool) WriteOption {
	return func(i *Item) error { i.write.IfExists = &exists; return nil }
}

// IfValue holds if the key exists and has this value, of 4 KiB at most.
func IfValue(value []byte) WriteOption {
	value = append([]byte{}, value...) // Nil would be no condition.
	return func(i *Item) error {
		if len(value) > mostIfValueBytes {
			return invalid("the value to compare is %d bytes, the limit is 4 KiB; "+
				"compare the version instead", len(value))
		}
		i.write.IfValue = value
		return nil
	}
}

// An End is a condition on a key's expiry time. No expiry time counts as infinitely late.
type End int

// The conditions of [IfEnd].
const (
	EndNone   End = iota + 1 // The key has no expiry time.
	EndSet                   // It has one.
	EndBefore                // It has one before the new one, so the touch only extends.
	EndAfter                 // It has one after the new one, so the touch only shortens.
)

// IfEnd is a condition for a touch.
func IfEnd(end End) WriteOption {
	return func(i *Item) error {
		if i.write.GetTouch() == nil {
			return invalid("only a touch takes the condition if_end; leave it out")
		}
		if end < EndNone || end > EndAfter {
			return invalid("if_end is %d; give EndNone, EndSet, EndBefore or EndAfter", end)
		}
		i.write.GetTouch().IfEnd = pb.KeyWrite_Touch_IfEnd(end)
		return nil
	}
}

// TTL lets the key expire so long after the write: 1 ms to 100 years.
func TTL(ttl time.Duration) WriteOption {
	return expiry(checkTTL(ttl), &pb.KeyWrite{
		Expiry: &pb.KeyWrite_TtlMs{TtlMs: ttl.Milliseconds()}})
}

// TTLIfNew is like [TTL] if the write creates the key, and otherwise like [KeepTTL].
func TTLIfNew(ttl time.Duration) WriteOption {
	return expiry(checkTTL(ttl), &pb.KeyWrite{
		Expiry: &pb.KeyWrite_TtlIfNewMs{TtlIfNewMs: ttl.Milliseconds()}})
}

// KeepTTL keeps the key's expiry time, which a put would remove.
func KeepTTL() WriteOption {
	return expiry(nil, &pb.KeyWrite{Expiry: &pb.KeyWrite_KeepTtl{KeepTtl: true}})
}

// ExpiresAt lets the key expire at a time of the cluster's clock. A past time deletes the key.
func ExpiresAt(end time.Time) WriteOption {
	var err error
	if end.UnixMilli() <= 0 {
		err = invalid("the end is %d; an end is a positive number of milliseconds since 1970",
			end.UnixMilli())
	}
	return expiry(err, &pb.KeyWrite{Expiry: &pb.KeyWrite_ExpiresAtMs{ExpiresAtMs: end.UnixMilli()}})
}

func checkTTL(ttl time.Duration) error {
	if ttl < time.Millisecond || ttl > century {
		return invalid("the TTL is %d ms; a TTL is 1 ms to 100 years", ttl.Milliseconds())
	}
	return nil
}

// expiry returns the option that copies the expiry of from, or fails with err.
func expiry(err error, from *pb.KeyWrite) WriteOption {
	return func(i *Item) error {
		switch {
		case i.write.GetDelete() != nil:
			return invalid("a deletion takes no expiry; leave it out")
		case i.write.GetCheck() != nil:
			return invalid("a check takes no expiry; leave it out")
		case i.write.GetTouch() != nil && (from.GetKeepTtl() || from.GetTtlIfNewMs() != 0):
			return invalid(
				"a touch cannot keep the end of the key; give it a TTL, an end, or no expiry")
		case i.write.GetAppend() != nil && (from.GetKeepTtl() || from.GetTtlIfNewMs() != 0):
			return invalid("an event is always a new key; give the append TTL or ExpiresAt instead")
		case i.write.Expiry != nil:
			return invalid("the write has two expiry times; leave one out")
		}
		i.write.Expiry = from.Expiry
		return err
	}
}

// WithRequestID repeats the write of an [UnknownOutcomeError], which is still applied at most once.
// All other arguments must be the same as before.
func WithRequestID(id string) WriteOption {
	return func(i *Item) error { i.requestID = &id; return nil }
}

// isPlain says whether the item has no expiry, and no other condition than a version. Such an item
// is sent in the form that all releases know.
func (i Item) isPlain() bool {
	return i.write.IfValue == nil && i.write.IfExists == nil && i.write.Expiry == nil
}

func (i Item) hasCondition() bool {
	return i.write.IfVersion != nil || i.write.IfValue != nil || i.write.IfExists != nil
}

// value returns what a put or an append stores.
func (i Item) value() []byte {
	if events := i.write.GetAppend(); events != nil {
		return events.Values[0]
	}
	return i.write.GetPut().GetValue()
}

// size returns how much the item counts towards the limit of a batch.
func (i Item) size() int {
	size := len(i.key) + len(i.value()) + len(i.write.GetIfValue())
	if i.write.GetAppend() != nil {
		size += eventSuffixBytes
	}
	return size
}

func (i Item) check() error {
	switch err := checkKeyAndValue(i.key, i.value()); {
	case err != nil:
		return err
	case i.err != nil:
		return i.err
	case i.write.GetCheck() != nil && i.isPlain() && i.write.IfVersion == nil:
		return invalid("the check has no condition; give it one at least")
	}
	return nil
}

func checkKeyAndValue(key string, value []byte) error {
	if key == "" {
		return errEmptyKey
	}
	if len(value) > mostValueBytes {
		return tooLarge("value", len(value), mostValueBytes)
	}
	return nil
}

var errEmptyKey = invalid("the key is empty; a key has at least 1 byte")

func tooLarge(what string, size, limit int) error {
	message := fmt.Sprintf("%s is %d bytes, no cluster takes more than %d MiB",
		what, size, limit>>20)
	return &RefusedError{Reason: ReasonValueTooLarge, Message: message,
		Metadata: map[string]string{"limit": strconv.Itoa(limit)}}
}
