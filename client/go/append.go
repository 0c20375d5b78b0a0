package kvd

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"

	"git.example.org/kvd.git/client/go/internal/pb"
)

// Append adds an event to an event log, and returns its position. Positions start at 1 and have no
// gaps. The name of the log must contain a {tag}.
//
// [TTL] and [ExpiresAt] apply to the event. Conditions apply to the log's counter, which is the key
// with the log's name.
func (c *Client) Append(ctx context.Context, log string, value []byte, options ...WriteOption) (
	position uint64, err error) {
	result, err := c.write(ctx, "append", appendWithoutCopy(log, value, options))
	return result.GetPosition(), err
}

// Append returns an item that adds an event to a log, like [Client.Append]. It copies the value.
//
// The item may stand anywhere in its list, and [WithPositions] reports its position. All logs of
// one list must have the same {tag}. All appends to one log must have the same expiry. Conditions
// test the log's counter before all of them.
func Append(log string, value []byte, options ...WriteOption) Item {
	return appendWithoutCopy(log, bytes.Clone(value), options)
}

func appendWithoutCopy(log string, value []byte, options []WriteOption) Item {
	events := &pb.KeyWrite_Append_{Append: &pb.KeyWrite_Append{Values: [][]byte{value}}}
	return newItem(log, &pb.KeyWrite{Action: events}, options)
}

// WithPositions is an option of [Client.Batch] and [Client.Commit]. If the items are written, it
// sets *positions to a new map, which has the position of the last appended event of each log.
func WithPositions(positions *map[string]uint64) WriteOption {
	return func(i *Item) error {
		if i.write.Action != nil {
			return invalid("WithPositions is an option of Batch and Commit; give it to that call")
		}
		i.positions = positions
		return nil
	}
}

// reportPositions serves [WithPositions]. The response has a position for each append, and these
// are the first items.
func (op operation) reportPositions(items []*pb.BatchItem, positions []uint64) {
	if op.positions == nil {
		return
	}
	*op.positions = map[string]uint64{}
	for i, position := range positions[:min(len(positions), len(items))] {
		(*op.positions)[string(items[i].Key)] = position
	}
}

// mergeAppend adds an append to the encoded ones, which have one item for each log. It leaves the
// caller's item unchanged, because that may be used again.
func mergeAppend(appends []*pb.BatchItem, item Item) ([]*pb.BatchItem, error) {
	w, values := item.write, item.write.GetAppend().Values
	at := slices.IndexFunc(appends, func(a *pb.BatchItem) bool { return string(a.Key) == item.key })
	if at < 0 {
		events := &pb.KeyWrite_Append{Values: slices.Clone(values)}
		item.write = &pb.KeyWrite{Action: &pb.KeyWrite_Append_{Append: events},
			IfVersion: w.IfVersion, IfValue: w.IfValue, IfExists: w.IfExists, Expiry: w.Expiry}
		return append(appends, item.encode()), nil
	}
	first := appends[at].GetWrite()
	if contradict(first.IfVersion, w.IfVersion) || contradict(first.IfExists, w.IfExists) ||
		first.IfValue != nil && w.IfValue != nil && !bytes.Equal(first.IfValue, w.IfValue) {
		return nil, invalid("the appends to this log differ in a condition; conditions test the " +
			"counter before all appends, so give only one")
	}
	if first.GetTtlMs() != w.GetTtlMs() || first.GetExpiresAtMs() != w.GetExpiresAtMs() {
		return nil, invalid("the appends to this log differ in their expiry; give all the same one")
	}
	first.IfVersion = cmp.Or(first.IfVersion, w.IfVersion)
	first.IfExists = cmp.Or(first.IfExists, w.IfExists)
	if first.IfValue == nil {
		first.IfValue = w.IfValue
	}
	first.GetAppend().Values = append(first.GetAppend().Values, values...)
	return appends, nil
}

func contradict[T comparable](a, b *T) bool { return a != nil && b != nil && *a != *b }

// Append adds an event to a log at the commit. It reads nothing, so other appends are no conflict,
// and the reads of this run do not see it. It takes [TTL] or [ExpiresAt], but no condition.
//
// All logs of one transaction must have the same {tag}, and all appends to one log the same expiry.
func (tx *Tx) Append(log string, value []byte, options ...WriteOption) {
	tx.mustBeRunning()
	item := Append(log, value, options...)
	if item.hasCondition() {
		item.err = invalid("an append of a function takes no condition; get the counter instead")
	}
	tx.appended[log] = append(tx.appended[log], item)
}

// checkAppends refuses a run that both appends to a log and writes its counter.
func (tx *Tx) checkAppends() error {
	for log := range tx.appended {
		if _, isWritten := tx.written[log]; isWritten {
			return fmt.Errorf("key %s of the transaction: %w", quote(log), invalid("the function "+
				"appends to this log and also writes its counter; leave out one of the two"))
		}
	}
	return nil
}
