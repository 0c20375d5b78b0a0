package kvd

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"git.example.org/kvd.git/client/go/internal/pb"
)

func panicOf(function func()) (cause any) {
	defer func() { cause = recover() }()
	function()
	return nil
}

func TestAFailureOnReadsOfTwoMomentsIsAConflict(t *testing.T) {
	for name, fail := range map[string]func(*Tx) error{
		"error":     func(*Tx) error { return ErrNotFound },
		"panic":     func(*Tx) error { panic("torn") },
		"bad write": func(tx *Tx) error { tx.Delete(""); return nil },
	} {
		t.Run(name, func(t *testing.T) {
			c, prefix := open(t)
			equal(t, c.Transact(ctx, func(tx *Tx) error {
				if _, err := tx.Get(prefix + "a"); err == nil {
					return nil
				}
				must(c.Put(ctx, prefix+"a", nil))
				tx.Get(prefix + "b")
				return fail(tx)
			}), nil)
		})
	}
}

func TestAnErrorArrivesAlthoughAKeyChangesDuringEveryRun(t *testing.T) {
	c, prefix := open(t)
	soldOut, runs := errors.New("sold out"), 0
	equal(t, c.Transact(ctx, func(tx *Tx) error {
		runs++
		tx.Get(prefix + "number")
		must(c.Put(ctx, prefix+"number", nil))
		tx.Get(prefix + "stock")
		return soldOut
	}), soldOut)
	equal(t, runs, 2)
}

func TestAPanicOnConfirmedReadsIsPassedOn(t *testing.T) {
	c, prefix := open(t)
	equal(t, panicOf(func() {
		c.Transact(ctx, func(tx *Tx) error {
			tx.Get(prefix + "a")
			tx.Get(prefix + "b")
			panic("own")
		})
	}), "own")
}

func TestAnErrorOnUnconfirmedReadsIsOnlyQuoted(t *testing.T) {
	c, prefix := open(t)
	err := c.Transact(ctx, func(tx *Tx) error {
		defer c.Close()
		tx.Get(prefix + "a")
		return errorOf(tx.Get(prefix + "b"))
	})
	fails(t, err, ErrClosed, "key not found")
	equal(t, errors.Is(err, ErrNotFound), false)
}

func TestATxIsNotUsableAfterItsFunction(t *testing.T) {
	c, key := open(t)
	var kept *Tx
	equal(t, c.Transact(ctx, func(tx *Tx) error { kept = tx; return nil }), nil)
	fails(t, errorOf(kept.Get(key)), ErrInvalid, "has returned")
	equal[any](t, panicOf(func() { kept.Put(key, nil) }), errTxOver)
	equal[any](t, panicOf(func() { kept.Delete(key) }), errTxOver)
	equal[any](t, panicOf(func() { kept.Increment(key, 1) }), errTxOver)
}

func TestAnIncrementCombinesWithTheOtherWritesOfItsRun(t *testing.T) {
	c, key := open(t)
	for want, write := range map[string]func(*Tx){
		"13": func(tx *Tx) { tx.Increment(key, 1); tx.Increment(key, 2) },
		"7":  func(tx *Tx) { tx.Put(key, []byte("5")); tx.Increment(key, 2) },
		"-2": func(tx *Tx) { tx.Delete(key); tx.Increment(key, -2) },
		"x":  func(tx *Tx) { tx.Increment(key, 2); tx.Put(key, []byte("x")) },
	} {
		must(c.Put(ctx, key, []byte("10")))
		equal(t, c.Transact(ctx, func(tx *Tx) error {
			write(tx)
			equal(t, string(must(tx.Get(key))), want)
			return nil
		}), nil)
		equal(t, string(must(c.Get(ctx, key)).Value), want)
	}
}

func TestAnImpossibleIncrementFailsItsTransaction(t *testing.T) {
	c, key := open(t)
	for _, value := range []string{"", "x", "+1", fmt.Sprint(int64(math.MaxInt64))} {
		err := c.Transact(ctx, func(tx *Tx) error {
			tx.Put(key, []byte(value))
			tx.Increment(key, 1)
			return nil
		})
		equal(t, hasReason(err, ReasonBadRequest), true)
	}
	equal(t, errorOf(c.Get(ctx, key)), ErrNotFound)
}

func TestOnlyAnAnswerSettlesAnUnknownOutcome(t *testing.T) {
	limited, cancel := context.WithCancel(ctx)
	defer cancel()
	var next atomic.Pointer[answer]
	var firstID atomic.Value
	c := openFake(t, func(r *request) *answer {
		id := formatRequestID(r.GetTransact().RequestId)
		if firstID.CompareAndSwap(nil, id) {
			cancel()
			return refuse("OUTCOME_UNKNOWN", "")
		}
		equal(t, id, firstID.Load().(string))
		return &answer{Result: next.Load().Result}
	})
	next.Store(refuse(ReasonDiskFull, "full"))
	err := c.Transact(limited, func(tx *Tx) error { tx.Delete("k"); return nil })
	fails(t, err, context.Canceled, "Settle")
	_, err = c.Settle(ctx, err)
	equal(t, as[*RefusedError](err), nil)
	for _, isWritten := range []bool{true, false} {
		next.Store(answerCommit(isWritten))
		equal(t, must(c.Settle(ctx, err)), isWritten)
	}
}

// openContended returns a client whose first commit conflicts, and a function that takes the
// requests which it has sent. The node refuses the reads for which refusal gives a reason.
func openContended(t *testing.T, refusal func(*request) Reason) (*Client, func() []string) {
	var mu sync.Mutex
	var seen []string
	commits := 0
	c := openFake(t, func(r *request) *answer {
		mu.Lock()
		defer mu.Unlock()
		if commit := r.GetTransact(); commit != nil {
			seen = append(seen, fmt.Sprintf("commit [%d]%s", len(commit.Items), commit.Reservation))
			commits++
			return answerCommit(commits > 1)
		}
		read := r.GetRead()
		verb := map[bool]string{false: "read", true: "reserve"}[read.Reserve]
		seen = append(seen, fmt.Sprintf("%s %s%s", verb, read.Keys, read.Reservation))
		if refusal != nil && refusal(r) != "" {
			return refuse(refusal(r), "")
		}
		return answerRead(read)
	})
	return c, func() (taken []string) {
		mu.Lock()
		defer mu.Unlock()
		taken, seen = seen, nil
		return slices.Compact(taken) // Without the repetitions after a slow answer.
	}
}

// deleting returns a function that gets and deletes a list of keys, in each run the next one.
func deleting(lists ...[]string) func(*Tx) error {
	return func(tx *Tx) error {
		for _, key := range lists[0] {
			tx.Get(key)
			tx.Delete(key)
		}
		lists = lists[1:]
		return nil
	}
}

var both = []string{"a", "b"}

func TestTheRunAfterAConflictReservesAllKeysAndReleasesTheUnusedToo(t *testing.T) {
	c, sent := openContended(t, nil)
	equal(t, c.Transact(ctx, deleting(both, []string{"a", "c"})), nil)
	equal(t, sent(), []string{"read [a]", "read [b]", "commit [2]",
		"reserve [a b]", "reserve [c]token", "commit [3]token"})
}

func TestARunThatDoesNotCommitReleasesItsHotKeys(t *testing.T) {
	c, sent := openContended(t, nil)
	c.hot.add(both, time.Now().Add(patience))
	equal(t, c.Transact(ctx, func(tx *Tx) error { return errorOf(tx.Get("a")) }), ErrNotFound)
	equal(t, sent(), []string{"reserve [a]", "read [a]token"})
}

func TestACallThatMayNotReserveGoesWithout(t *testing.T) {
	c, sent := openContended(t, func(r *request) Reason {
		return map[bool]Reason{true: ReasonPermissionDenied}[r.GetRead().Reserve]
	})
	equal(t, c.Transact(ctx, deleting(both, both)), nil)
	equal(t, sent()[3:], []string{"reserve [a b]", "read [a b]", "commit [2]"})
}

func TestKeysThatAreTooLargeTogetherAreReservedOneByOne(t *testing.T) {
	c, sent := openContended(t, func(r *request) Reason {
		return map[int]Reason{2: ReasonBadRequest}[len(r.GetRead().Keys)]
	})
	equal(t, c.Transact(ctx, deleting(both, both)), nil)
	equal(t, sent()[4:], []string{"reserve [a]", "reserve [b]token", "commit [2]token"})
}

func TestHotKeysAreBoundedInNumberAndTime(t *testing.T) {
	hot, now := hotKeys{until: map[string]time.Time{}}, time.Now()
	for i := range 2000 {
		hot.add([]string{fmt.Sprint(i)}, now)
	}
	equal(t, len(hot.until), mostHotKeys)
	equal(t, hot.hasAny([]string{"1999"}, now), true)
	equal(t, hot.hasAny([]string{"1999"}, now.Add(hotFor)), false)
}

func TestValuesReplaceVersionsOnlyAsFarAsTheCommitHasRoom(t *testing.T) {
	tx := newTx(ctx, &reservation{})
	for key, size := range map[string]int{"a": 4096, "b": 4096, "c": 0, "d": 4097} {
		tx.fetched[key] = &pb.GetResponse{Found: true, Version: 1, Value: make([]byte, size),
			ExpiresAtMs: new(uint64(1))}
		tx.read[key] = tx.fetched[key]
	}
	tx.Put("e", make([]byte, mostValueBytes-5000))
	var byValue []string
	for _, item := range must(encodeItems("transaction", tx.items(false))) {
		if w := item.GetWrite(); w.GetIfValue() != nil && w.IfVersion == nil {
			byValue = append(byValue, string(item.Key))
		}
	}
	equal(t, byValue, []string{"a", "c"})
}

func TestARenewalIsNoConflictForARunWhoseValuesExceedOneRead(t *testing.T) {
	c, prefix := open(t)
	must(c.Put(ctx, prefix, []byte("member"), TTL(time.Hour)))
	for i := range 5 {
		must(c.Put(ctx, fmt.Sprint(prefix, i), make([]byte, 1<<20)))
	}
	runs := 0
	equal(t, c.Transact(ctx, func(tx *Tx) error {
		runs++
		must(tx.Get(prefix))
		must(c.Touch(ctx, prefix, TTL(time.Hour)))
		for i := range 5 {
			must(tx.Get(fmt.Sprint(prefix, i)))
		}
		return nil
	}), nil)
	equal(t, runs, 1)
}

// openWithBusyRange is like openContended, but so many commits fail at a range. The node refuses to
// reserve ranges if refusal is not empty.
func openWithBusyRange(t *testing.T, conflicts int, refusal Reason) (*Client, func() []string) {
	var mu sync.Mutex
	var seen []string
	c := openFake(t, func(r *request) *answer {
		mu.Lock()
		defer mu.Unlock()
		if scan := r.GetScan(); scan != nil {
			seen = append(seen, fmt.Sprintf("scan %s", scan.Prefix))
			return &answer{Result: &pb.PipelineResponse_Answer_Scan{
				Scan: &pb.ScanResponse{Stamp: scan.Prefix}}}
		}
		if commit := r.GetTransact(); commit != nil {
			seen = append(seen, "commit")
			// A repetition of a commit gets the same answer.
			isWritten := int(commit.RequestId.Sequence) > conflicts
			return &answer{Result: &pb.PipelineResponse_Answer_Transact{
				Transact: &pb.TransactResponse{Written: isWritten, RangeFailed: !isWritten}}}
		}
		read := r.GetRead()
		text := map[bool]string{false: "release", true: "reserve"}[read.Reserve]
		for _, each := range read.Ranges {
			text += " " + string(each.Prefix)
		}
		seen = append(seen, text+map[bool]string{true: " alone"}[read.ExcludesWriters])
		if refusal != "" {
			return refuse(refusal, "")
		}
		return answerRead(read)
	})
	return c, func() []string {
		mu.Lock()
		defer mu.Unlock()
		return slices.Compact(slices.Clone(seen)) // Without the repetitions after a slow answer.
	}
}

// scanning returns a function that scans a prefix and writes a key, in each run the next prefix.
func scanning(prefixes ...string) func(*Tx) error {
	return func(tx *Tx) error {
		tx.Scan(Range{Prefix: prefixes[0]})
		tx.Delete("k")
		prefixes = prefixes[1:]
		return nil
	}
}

func TestTheSecondConflictAtARangeExcludesItsWriters(t *testing.T) {
	c, sent := openWithBusyRange(t, 2, "")
	equal(t, c.Transact(ctx, scanning("p", "p", "p")), nil)
	equal(t, sent(), []string{"scan p", "commit", "reserve p", "scan p", "commit",
		"reserve p alone", "scan p", "commit"})
}

func TestARangeThatTheNextRunDoesNotScanIsReleased(t *testing.T) {
	want := []string{"scan p", "commit", "reserve p q", "scan q", "commit", "release p"}
	eventually(t, "the release arrives in the short time that it has", func() bool {
		c, sent := openWithBusyRange(t, 1, "")
		equal(t, c.Transact(ctx, scanning("p", "q")), nil)
		return slices.Equal(sent(), want)
	})
}

func TestACallThatMayNotReserveRangesGoesWithout(t *testing.T) {
	c, sent := openWithBusyRange(t, 2, ReasonNodeTooOld)
	equal(t, c.Transact(ctx, scanning("p", "p", "p")), nil)
	equal(t, sent()[2:], []string{"reserve p", "scan p", "commit", "scan p", "commit"})
}
