package kvd

import (
	"context"
	"slices"

	"git.example.org/kvd.git/client/go/internal/pb"
)

const deleteAgain = "call DeletePrefix again"

// A scannedKey is a key that a pass of DeletePrefix has found.
type scannedKey struct {
	key     string
	version uint64
}

// deleteScanned deletes keys with one batch for each partition, and counts them. The keys of a
// batch that is not written are deleted one by one. With onlyUnchanged, a key stays if it has been
// written since the scan.
func (c *Client) deleteScanned(ctx context.Context, keys []scannedKey, onlyUnchanged bool) (
	deleted int, _ error) {
	if len(keys) == 0 {
		return 0, nil
	}
	batches, singles := groupByPartition(c.calls.routes(ctx, c.deadline(ctx)), keys)
	index := 0
	err := c.runInRounds(ctx, operationsOf(batches, newDeletionBatch),
		func(_ *operation, a *answer, err error) error {
			batch := batches[index]
			index++
			switch {
			case a.GetBatch().GetWritten():
				deleted += len(batch)
			case err == nil || as[*RefusedError](err) != nil && !isOutage(err):
				singles = append(singles, batch...)
			default:
				return err
			}
			return nil
		})
	if err != nil {
		return deleted, err
	}
	count, err := c.deleteEach(ctx, operationsOf(singles, func(k scannedKey) operation {
		item := Delete(k.key)
		if onlyUnchanged {
			item = Delete(k.key, IfVersion(k.version))
		}
		op := newKeyWrite("delete", item)
		op.advice = deleteAgain
		return op
	}))
	return deleted + count, err
}

// groupByPartition returns the batches, and the keys whose partition is unknown or has no other.
func groupByPartition(routes *routes, keys []scannedKey) (
	batches [][]scannedKey, singles []scannedKey) {
	byPartition := map[uint32][]scannedKey{}
	for _, k := range keys {
		if partition, isKnown := routes.partitionOf(k.key); isKnown {
			byPartition[partition] = append(byPartition[partition], k)
		} else {
			singles = append(singles, k)
		}
	}
	for _, group := range byPartition {
		if len(group) == 1 {
			singles = append(singles, group[0])
		} else {
			batches = slices.AppendSeq(batches, slices.Chunk(group, mostItems))
		}
	}
	return batches, singles
}

// newDeletionBatch checks the version of each key, because a batch does not say which keys existed.
func newDeletionBatch(keys []scannedKey) operation {
	batch := &pb.BatchRequest{RequestId: &pb.RequestId{}, Items: make([]*pb.BatchItem, len(keys))}
	deletion := &pb.BatchItem_Delete_{Delete: &pb.BatchItem_Delete{}}
	for i := range keys {
		batch.Items[i] = &pb.BatchItem{Key: []byte(keys[i].key), IfVersion: &keys[i].version,
			Action: deletion}
	}
	return operation{name: "batch", key: keys[0].key, id: batch.RequestId, advice: deleteAgain,
		request: &request{Request: &pb.PipelineRequest_Operation_Batch{Batch: batch}}}
}
