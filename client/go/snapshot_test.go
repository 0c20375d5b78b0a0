package kvd

import (
	"context"
	"testing"
)

func TestOnlyTheOwnerReleasesASnapshot(t *testing.T) {
	c, prefix := open(t)
	other, _ := open(t)
	keys := Range{Prefix: prefix}
	must(c.Put(ctx, prefix, nil))
	detached, owned := must(c.Snapshot(ctx, keys)), must(c.Snapshot(ctx, keys))
	must(c.Delete(ctx, prefix))
	opened := other.OpenSnapshot(detached.Detach(), keys)
	for _, snapshot := range []*Snapshot{detached, opened, owned, owned} {
		equal(t, snapshot.Close(), nil)
	}
	equal(t, must(opened.Count(ctx, Range{})), 1)
	eventually(t, "the snapshot is lost", func() bool {
		return hasReason(errorOf(owned.Count(ctx, keys)), ReasonNotFound)
	})
}

func TestAWrongTokenIsNeverAPlainScan(t *testing.T) {
	c, _ := open(t)
	fails(t, errorOf(c.OpenSnapshot(nil).Count(ctx, Range{})), ErrInvalid, "token")
	damaged := c.OpenSnapshot([]byte("damaged"))
	equal(t, hasReason(errorOf(damaged.Count(ctx, Range{})), ReasonBadRequest), true)
}

func TestASnapshotOutlivesItsContext(t *testing.T) {
	c, prefix := open(t)
	short, cancel := context.WithCancel(ctx)
	snapshot := must(c.Snapshot(short, Range{Prefix: prefix}))
	cancel()
	equal(t, must(snapshot.Count(ctx, Range{})), 0)
	fails(t, errorOf(c.Snapshot(short, Range{})), context.Canceled, "snapshot")
}
