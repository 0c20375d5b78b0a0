package kvd

import (
	"bytes"
	"cmp"
	"maps"
	"slices"

	"git.example.org/kvd.git/client/go/internal/pb"
)

const (
	mostRanges       = 16
	mostScannedKeys  = 10_000
	mostScannedBytes = 3 << 20 // Of one page.
)

// A scanned is a range of which a run knows all keys.
type scanned struct {
	Range
	entries map[string]*pb.ScanResponse_Entry
	stamps  map[string]int // The number of keys of each.
}

// Scan returns the keys of a range as the writes of this run leave them. A key that the run has
// written has only Key and Value. The commit checks the part of the range that was read, so a new
// key there is a conflict too. It takes the options [Limit] and [Reverse].
//
// The scans of a run may have 10,000 keys in 16 pages of 3 MiB.
func (tx *Tx) Scan(r Range, options ...ReadOption) (entries []Entry, _ error) {
	if tx.isOver.Load() {
		return nil, errTxOver
	}
	if slices.Contains(options, Stale) || slices.Contains(options, OmitValues) {
		return nil, tx.fail(invalid("a scan of a function takes only Limit and Reverse"))
	}
	scan := r.request(nil, options)
	scan.AcceptsParts = false
	found, keys := tx.readRange(r, scan, limitOf(options))
	if err := tx.checkAtCommit(found); err != nil {
		return nil, err
	}
	tx.scans = append(tx.scans, found)
	for _, key := range keys {
		entry := newEntry(key, found.entries[key])
		if _, isWritten := tx.written[key]; isWritten {
			entry = Entry{Key: key}
		}
		value, _ := tx.overlay(key, found.stored(key))
		entry.Value = bytes.Clone(value)
		entries = append(entries, entry)
	}
	if tx.err != nil {
		return nil, tx.err
	}
	return entries, nil
}

// DeleteRange removes all keys of a range at the commit, and returns their number. It fails the
// transaction if the range is that of all keys, or has more than 1000.
func (tx *Tx) DeleteRange(r Range) (deleted int, _ error) {
	tx.mustBeRunning()
	if r == (Range{}) {
		return 0, tx.fail(
			invalid("the prefix is empty, which would delete all keys; give at least 1 byte"))
	}
	found, keys := tx.readRange(r, r.request(nil, []ReadOption{OmitValues}), mostItems+1)
	if len(keys) > mostItems {
		return 0, tx.fail(invalid("the range to delete has more than %d keys, which is the limit; "+
			"not written; delete narrower ranges, or use Client.DeletePrefix", mostItems))
	}
	if err := tx.checkAtCommit(found); err != nil {
		return 0, err
	}
	tx.scans = append(tx.scans, found) // It has no values, but the deletions hide all of its keys.
	for _, key := range keys {
		tx.Delete(key)
	}
	return len(keys), nil
}

// readRange returns what is stored, and the first limit keys that the writes of this run leave.
func (tx *Tx) readRange(r Range, scan *pb.ScanRequest, limit int64) (found scanned, keys []string) {
	found = scanned{r, map[string]*pb.ScanResponse_Entry{}, map[string]int{}}
	tx.awaitTurn(r)
	var deletions int64
	for key, item := range tx.written {
		if r.contains(key) && item.write.GetDelete() != nil {
			deletions++
		} else if r.contains(key) {
			keys = append(keys, key)
		}
	}
	scan.WantStamp, scan.MaxBytes = true, mostScannedBytes
	for missing := limit; tx.err == nil; {
		asked := missing
		if missing > 0 {
			asked = min(missing, mostScannedKeys) + deletions
		}
		page, err := tx.client.page(tx.ctx, scan, asked)
		if tx.err = err; err != nil {
			break
		}
		found.stamps[string(page.Stamp)] = len(page.Entries)
		last := ""
		for _, entry := range page.Entries {
			last = string(entry.Key)
			if found.entries[last] = entry; tx.written[last].write.GetDelete() != nil {
				deletions--
			} else {
				keys, missing = append(keys, last), missing-1
			}
		}
		scan.After = page.Next
		if len(page.Next) == 0 || tx.fail(checkStamps(found.stamps)) != nil {
			break
		}
		if missing <= 0 {
			found.Range = r.through(last, scan.Reverse)
			break
		}
	}
	if keys = distinct(keys); scan.Reverse {
		slices.Reverse(keys)
	}
	return found, keys[:min(int64(len(keys)), limit)]
}

// awaitTurn reserves a range before its first scan, if it is busy.
func (tx *Tx) awaitTurn(r Range) {
	if tx.err != nil || r.check() != nil || slices.Contains(tx.asked, r) {
		return
	}
	tx.asked = append(tx.asked, r)
	if tx.reservation.mustReserveRange(r) {
		tx.keep(tx.reservation.read(tx.ctx, nil, []Range{r}))
	}
}

// checksStartOf says whether the commit checks a range from its start, which ends the turn there. A
// reverse scan with a limit may not get that far.
func (tx *Tx) checksStartOf(r Range) bool {
	return slices.ContainsFunc(tx.scans, func(s scanned) bool { return s.first() == r.first() })
}

// checkAtCommit adds the stamps of a scan to those of the run, unless that has failed.
func (tx *Tx) checkAtCommit(found scanned) error {
	maps.Copy(found.stamps, tx.stamps)
	if tx.fail(checkStamps(found.stamps)) == nil {
		tx.stamps = found.stamps
	}
	return tx.err
}

func checkStamps(stamps map[string]int) error {
	keys := 0
	for _, count := range stamps {
		keys += count
	}
	if len(stamps) > mostRanges || keys > mostScannedKeys {
		return invalid("its scans have %d keys in %d pages, the limit is %d keys in %d pages of "+
			"3 MiB; not written; scan fewer or narrower ranges",
			keys, len(stamps), mostScannedKeys, mostRanges)
	}
	return nil
}

// fail fails the run unless err is nil, and returns its first failure.
func (tx *Tx) fail(err error) error {
	tx.err = cmp.Or(tx.err, during("transaction", err))
	return tx.err
}

// fromScans returns nil unless a scan of this run covers the key.
func (tx *Tx) fromScans(key string) *pb.GetResponse {
	for _, found := range slices.Backward(tx.scans) {
		if found.contains(key) {
			return found.stored(key)
		}
	}
	return nil
}

func (s scanned) stored(key string) *pb.GetResponse {
	return &pb.GetResponse{Found: s.entries[key] != nil, Value: s.entries[key].GetValue()}
}
