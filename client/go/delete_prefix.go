package kvd

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"regexp"
	"time"

	"git.example.org/kvd.git/client/go/internal/pb"
)

// tests/clients/rules.md has the rules, under "Deleting a prefix".
const (
	mostDeletionConflicts = 3
	mostDeletionPasses    = 3
)

// DeletePrefix deletes the keys of a prefix, which must not be empty, and returns their number.
//
// Up to 1000 keys are deleted in one transaction. A larger or a busy prefix is deleted in batches,
// in up to three passes. Then a key that is written meanwhile may stay, and after an error some
// keys may be deleted. With Atomic(true) the call fails instead, and with Atomic(false) it makes
// one pass and no transaction. It takes no other option. [Options].Timeout applies to each step.
func (c *Client) DeletePrefix(ctx context.Context, prefix string, options ...ReadOption) (
	deleted int, _ error) {
	if prefix == "" {
		return 0, during("delete a prefix",
			invalid("the prefix is empty, which would delete all keys; give at least 1 byte"))
	}
	mode, err := onlyAtomicityOf(options)
	if err != nil {
		return 0, during("delete a prefix", err)
	}
	if mode == notAtomic {
		return c.deleteInPasses(ctx, prefix, 1)
	}
	deleted, err = c.deleteAtOnce(ctx, prefix, mode)
	if mode == atomicByDefault && ctx.Err() == nil && passesMaySucceed(err) {
		return c.deleteInPasses(ctx, prefix, mostDeletionPasses)
	}
	return deleted, err
}

// passesMaySucceed is false for an error that would also stop single deletions, perhaps halfway.
func passesMaySucceed(err error) bool {
	if as[*RefusedError](err) == nil {
		return errors.Is(err, context.DeadlineExceeded) && !errors.Is(err, ErrUnreachable) &&
			as[*UnknownOutcomeError](err) == nil
	}
	return !cannotServe(err) &&
		!hasReason(err, ReasonPermissionDenied, ReasonUnauthenticated, ReasonWrongCluster)
}

// deleteAtOnce deletes all keys in one transaction, or none.
func (c *Client) deleteAtOnce(ctx context.Context, prefix string, mode ReadOption) (
	deleted int, _ error) {
	deadline := c.deadline(ctx)
	for runs := 1; ; runs++ {
		began := time.Now()
		deletions, checks, err := c.listForDeletion(ctx, prefix)
		if err == nil {
			err = c.commitDeletion(ctx, deletions, checks)
		}
		if err == nil {
			return len(deletions), nil
		} else if !errors.Is(err, ErrConditionFailed) {
			return 0, err
		}
		took := time.Since(began)
		pause := rand.N(min(took<<min(runs-1, 3), longestConflictPause) + 1)
		// A commit that is cut short would have an unknown outcome.
		isTimeUp := pause+2*took+leastTime >= time.Until(deadline)
		if isTimeUp || mode == atomicByDefault && runs == mostDeletionConflicts {
			return 0, during("delete a prefix",
				tooManyConflicts(conflictError{key: prefix, isOfRange: true}, runs))
		}
		c.sleep(ctx, pause)
	}
}

// listForDeletion returns a deletion for each key, and the checks that there are no other keys.
func (c *Client) listForDeletion(ctx context.Context, prefix string) (
	deletions, checks []Item, _ error) {
	scan := &pb.ScanRequest{Prefix: []byte(prefix), Want: pb.ScanRequest_WANT_KEYS,
		WantStamp: true, MaxBytes: mostScannedBytes}
	for page, err := range c.pages(ctx, scan, mostItems+1) {
		if err != nil {
			return nil, nil, err
		}
		for _, entry := range page.GetEntries() {
			deletions = append(deletions, Delete(string(entry.Key)))
		}
		checks = append(checks, checkUnchanged(page.GetStamp()))
		if len(deletions) > mostItems || len(checks) > mostRanges {
			return nil, nil, during("delete a prefix", &RefusedError{Reason: ReasonBadRequest,
				Metadata: map[string]string{"field": "items"},
				Message: fmt.Sprintf("%s is too large for one transaction, which deletes at most "+
					"%d keys; nothing is deleted; leave out Atomic", quote(prefix), mostItems)})
		}
	}
	return deletions, checks, nil
}

func (c *Client) commitDeletion(ctx context.Context, deletions, checks []Item) error {
	op, items, err := newBatch("transaction", append(deletions, checks...), nil)
	if err != nil {
		return op.failed(err)
	}
	if op.advice = deleteAgain; len(deletions) == 0 {
		op.id = nil // The commit only checks the range, so its outcome cannot be unknown.
	}
	return c.commit(ctx, op, &pb.TransactRequest{Items: items, RequestId: op.id})
}

// deleteInPasses deletes the keys of plain scans, until a scan finds none.
func (c *Client) deleteInPasses(ctx context.Context, prefix string, passes int) (
	deleted int, _ error) {
	for foundKeys := true; foundKeys && passes > 0; passes-- {
		foundKeys = false
		counters := heldCounters{}
		// A longer page has more keys for each batch.
		scan := &pb.ScanRequest{Prefix: []byte(prefix), Want: pb.ScanRequest_WANT_HEADS,
			MaxBytes: slowPageBytes}
		for page, err := range c.pages(ctx, scan, noLimit) {
			if err != nil {
				return deleted, err
			}
			foundKeys = foundKeys || len(page.GetEntries()) > 0
			count, err := c.deleteScanned(ctx, counters.holdBack(page), false)
			if deleted += count; err != nil {
				return deleted, err
			}
			count, err = c.deleteScanned(ctx, counters.takeDue(page), true)
			if deleted += count; err != nil {
				return deleted, err
			}
		}
	}
	return deleted, nil
}

// heldCounters has the scanned versions of the keys of a pass that may be counters of event logs.
// Between pages, these keys are prefixes of the last scanned key, so they are few.
//
// A log that loses its counter but keeps an event begins again at 1, and then refuses appends. So a
// counter is deleted after its events, and only if no append has changed it since the scan.
type heldCounters map[string]uint64

const lastEventSuffix = "/99999999999999999999"

var eventSuffix = regexp.MustCompile(`/[0-9]{20}$`)

func mayBeCounter(key string) bool {
	return tagOf(key) != "" && !eventSuffix.MatchString(key)
}

// holdBack returns the keys of the page that can be deleted at once.
func (h heldCounters) holdBack(page *pb.ScanResponse) (others []scannedKey) {
	for _, entry := range page.GetEntries() {
		if key := string(entry.Key); mayBeCounter(key) {
			h[key] = entry.Version
		} else {
			others = append(others, scannedKey{key, entry.Version})
		}
	}
	return others
}

// takeDue returns the held keys whose events cannot be in a later page.
func (h heldCounters) takeDue(page *pb.ScanResponse) (due []scannedKey) {
	var lastKey string
	if entries := page.GetEntries(); len(entries) > 0 {
		lastKey = string(entries[len(entries)-1].Key)
	}
	for key, version := range h {
		if len(page.GetNext()) == 0 || lastKey >= key+lastEventSuffix {
			due = append(due, scannedKey{key, version})
			delete(h, key)
		}
	}
	return due
}
