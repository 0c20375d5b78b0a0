package kvd

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"git.example.org/kvd.git/client/go/internal/pb"
)

// Batch applies all items or none, and returns the version of the keys that it wrote. The keys
// must be in one partition, so give them one {tag}. Its options are [WithRequestID] and
// [WithPositions].
func (c *Client) Batch(ctx context.Context, items []Item, options ...WriteOption) (
	version uint64, err error) {
	return c.batch(ctx, "batch", items, options)
}

func (c *Client) batch(ctx context.Context, name string, items []Item, options []WriteOption) (
	version uint64, err error) {
	op, encoded, err := newBatch("batch", items, options)
	if op.name = name; err != nil {
		return 0, op.failed(err)
	}
	op.request = &request{Request: &pb.PipelineRequest_Operation_Batch{
		Batch: &pb.BatchRequest{Items: encoded, RequestId: op.id}}}
	answer, err := c.run(ctx, op)
	result := answer.GetBatch()
	if err == nil && !result.GetWritten() {
		err = &ConditionError{string(result.GetFailedKey()), result.GetActualVersion()}
	} else if err == nil {
		op.reportPositions(encoded, result.Positions)
	}
	return result.GetVersion(), err
}

// Commit is like [Client.Batch], but the keys may be in any partitions.
func (c *Client) Commit(ctx context.Context, items []Item, options ...WriteOption) error {
	op, encoded, err := newBatch("transaction", items, options)
	if err != nil {
		return op.failed(err)
	}
	return c.commit(ctx, op, &pb.TransactRequest{Items: encoded, RequestId: op.id})
}

func (c *Client) commit(ctx context.Context, op operation, commit *pb.TransactRequest) error {
	op.request = &request{Request: &pb.PipelineRequest_Operation_Transact{Transact: commit}}
	answer, err := c.run(ctx, op)
	if result := answer.GetTransact(); result.GetRangeFailed() {
		err = &RangeError{string(result.GetFailedKey())}
	} else if err == nil && !result.GetWritten() {
		err = &ConditionError{string(result.GetFailedKey()), result.GetActualVersion()}
	} else if err == nil {
		op.reportPositions(commit.Items, result.Positions)
	}
	return err
}

func hasRanges(commit *pb.TransactRequest) bool {
	items := commit.GetItems()
	return len(items) > 0 && items[len(items)-1].GetRange() != nil
}

func newBatch(name string, items []Item, options []WriteOption) (
	operation, []*pb.BatchItem, error) {
	whole := newItem("", &pb.KeyWrite{}, options)
	op, idErr := newWrite(name, whole)
	op.positions = whole.positions
	if whole.err != nil || !whole.isPlain() || whole.write.IfVersion != nil {
		return op, nil, invalid("a %s takes no condition or expiry; give it to an item", name)
	}
	encoded, err := encodeItems(name, items)
	return op, encoded, cmp.Or(err, idErr)
}

// encodeItems puts the appends first, so that the partition of their logs decides, and the ranges
// last.
func encodeItems(name string, items []Item) (encoded []*pb.BatchItem, _ error) {
	if len(items) == 0 {
		return nil, invalid("the %s is empty; it has 1 operation to %d", name, mostItems)
	}
	var appends, ranges []*pb.BatchItem
	size := 0
	for _, item := range items {
		if item.ofRange != nil {
			if name == "batch" {
				return nil, invalid("a batch takes no condition on a range; use Commit")
			} else if item.err != nil {
				return nil, item.err
			}
			ranges = append(ranges, &pb.BatchItem{Action: &pb.BatchItem_Range{Range: item.ofRange}})
			continue
		}
		err := item.check()
		if item.requestID != nil {
			err = invalid("an item takes no request id; give it to the %s", name)
		}
		if err == nil && item.write.GetAppend() != nil {
			appends, err = mergeAppend(appends, item)
		} else if err == nil {
			encoded = append(encoded, item.encode())
		}
		if err != nil {
			return nil, fmt.Errorf("key %s of the %s: %w", quote(item.key), name, err)
		}
		size += item.size()
	}
	if count := len(items) - len(ranges); count > mostItems {
		return nil, invalid("the %s has %d operations, the limit is %d", name, count, mostItems)
	}
	if size > mostValueBytes {
		return nil, tooLarge(name, size, mostValueBytes)
	}
	return slices.Concat(appends, encoded, ranges), nil
}

func (i Item) encode() *pb.BatchItem {
	encoded := &pb.BatchItem{Key: []byte(i.key), IfVersion: i.write.IfVersion}
	switch {
	case i.isPlain() && i.write.GetPut() != nil:
		encoded.Action = &pb.BatchItem_Put_{Put: &pb.BatchItem_Put{Value: i.write.GetPut().Value}}
	case i.isPlain() && i.write.GetDelete() != nil:
		encoded.Action = &pb.BatchItem_Delete_{Delete: &pb.BatchItem_Delete{}}
	default:
		encoded.Action, encoded.IfVersion = &pb.BatchItem_Write{Write: i.write}, nil
	}
	return encoded
}
