package kvd

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"git.example.org/kvd.git/client/go/internal/pb"
)

func numberedValues(prefix string, count int) map[string][]byte {
	values := map[string][]byte{}
	for i := range count {
		values[fmt.Sprintf("%s%05d", prefix, i)] = fmt.Append(nil, i)
	}
	return values
}

// countFirstAttempts returns a client, and a function that takes its count for one operation.
func countFirstAttempts(t *testing.T) (*Client, func(operation string) int) {
	var mu sync.Mutex
	counts := map[string]int{}
	c := must(Open(ctx, Options{Timeout: patience, OnAttempt: func(_ context.Context, a Attempt) {
		mu.Lock()
		defer mu.Unlock()
		if a.Number == 1 {
			counts[a.Operation]++
		}
	}}))
	t.Cleanup(func() { c.Close() })
	return c, func(operation string) int {
		mu.Lock()
		defer mu.Unlock()
		defer delete(counts, operation)
		return counts[operation]
	}
}

func TestManyKeysOfAllSizesArePutReadAndDeleted(t *testing.T) {
	c, p := open(t)
	values := numberedValues(p, mostOperations+10)
	values[p+"large"] = make([]byte, 2*smallWriteBytes)
	equal(t, c.PutMany(ctx, values, TTL(time.Hour)), nil)
	keys := append(slices.Collect(maps.Keys(values)), p+"absent")
	found := map[string][]byte{}
	for key, entry := range must(c.GetMany(ctx, keys, Atomic(false))) {
		found[key] = entry.Value
		equal(t, entry.ExpiresAt.IsZero(), false)
	}
	equal(t, found, values)
	equal(t, must(c.DeleteMany(ctx, keys)), len(values))
}

func TestPutManyChecksEverythingBeforeItSends(t *testing.T) {
	c, p := open(t)
	values := numberedValues(p, 2*mostOperations)
	fails(t, c.PutMany(ctx, values, IfAbsent()), ErrInvalid, "only an expiry time")
	fails(t, c.PutMany(ctx, values, WithRequestID("1:1@1")), ErrInvalid, "only an expiry time")
	fails(t, c.PutMany(ctx, values, TTL(0)), ErrInvalid, "a TTL is")
	values[p+"huge"] = make([]byte, mostValueBytes+1)
	err := c.PutMany(ctx, values)
	fails(t, err, as[*RefusedError](err), "huge")
	equal(t, must(c.Count(ctx, Range{Prefix: p})), 0)
}

func TestARefusalEndsTheCallAfterItsRoundAndNamesItsKey(t *testing.T) {
	c := openFake(t, func(r *request) *answer {
		if string(r.GetDelete().Key) == "00007" {
			return refuse(ReasonPermissionDenied, "no")
		}
		return &answer{Result: &pb.PipelineResponse_Answer_Delete{
			Delete: &pb.DeleteResponse{Written: true, Version: 1}}}
	})
	keys := slices.Sorted(maps.Keys(numberedValues("", 2*mostOperations)))
	deleted, err := c.DeleteMany(ctx, keys)
	equal(t, strings.HasPrefix(fmt.Sprint(err), `kvd: delete "00007"`), true)
	equal(t, deleted, mostOperations-1)
}

func TestARoundBuildsNoOperationOfALaterOne(t *testing.T) {
	c := openFake(t, func(*request) *answer { return refuse(ReasonPermissionDenied, "no") })
	for valueBytes, want := range map[int]int{1: mostOperations, usualMessageBytes / 4: 4} {
		built := 0
		puts := operationsOf(make([]int, 2*mostOperations), func(int) operation {
			built++
			return newKeyWrite("put", Put("k", make([]byte, valueBytes)))
		})
		passOn := func(_ *operation, _ *answer, err error) error { return err }
		equal(t, c.runInRounds(ctx, puts, passOn) != nil, true)
		equal(t, built, want)
	}
}

func TestALargePrefixTakesOneBatchForEachPartition(t *testing.T) {
	c, take := countFirstAttempts(t)
	prefix := fmt.Sprint(t.Name(), time.Now().UnixNano())
	equal(t, c.PutMany(ctx, numberedValues(prefix, 2*mostItems)), nil)
	equal(t, must(c.DeletePrefix(ctx, prefix)), 2*mostItems)
	// The limits leave room for a busy node that ends a page early.
	equal(t, take("batch")+take("delete") < mostItems, true)
	equal(t, take("scan") < 16, true)
}

func TestARepeatedScanThatFitsIntoTheLongestPageNeedsNoSnapshot(t *testing.T) {
	c, take := countFirstAttempts(t)
	_, p := open(t)
	takesSnapshot := func() bool {
		must(c.ScanPage(ctx, Range{Prefix: p}, 100, nil))
		return take("snapshot") > 0
	}
	value := make([]byte, 900_000)
	equal(t, c.PutMany(ctx, map[string][]byte{p + "a": value, p + "b": value}), nil)
	equal(t, takesSnapshot(), true)
	eventually(t, "the first page is longer", func() bool { return !takesSnapshot() })

	equal(t, c.PutMany(ctx, map[string][]byte{p + "c": value, p + "d": value}), nil)
	equal(t, takesSnapshot(), true)
	equal(t, c.longFirstPagesUntil.Load(), 0)
}

func TestATransactionWithARangeCheckMayBeSilentAsLongAsAPage(t *testing.T) {
	limitOf := func(items ...Item) time.Duration {
		commit := &pb.TransactRequest{Items: must(encodeItems("transaction", items))}
		r := &request{Request: &pb.PipelineRequest_Operation_Transact{Transact: commit}}
		return operation{request: r}.firstSilenceLimit()
	}
	equal(t, limitOf(Delete("k")), firstLimit)
	equal(t, limitOf(CheckEmpty(Range{Prefix: "p"}), Delete("k")), 5*firstLimit)
}
