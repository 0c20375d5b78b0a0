package kvd

import (
	"context"
	"iter"
	"math"
	"slices"
	"strings"

	"git.example.org/kvd.git/client/go/internal/pb"
)

const (
	pageEntries       = 1000
	noLimit     int64 = math.MaxInt64
)

// A Range is the keys that satisfy each field that is not empty.
type Range struct {
	Prefix string
	Start  string // Inclusive.
	End    string // Exclusive.
}

func (r Range) check() error {
	if r.End != "" && r.Start > r.End {
		return invalid("the range is upside down: its start %s comes after its end %s; swap them",
			quote(r.Start), quote(r.End))
	}
	return nil
}

func (r Range) contains(key string) bool {
	return strings.HasPrefix(key, r.Prefix) && key >= r.Start && (r.End == "" || key < r.End)
}

// first returns the lowest key that the range can have.
func (r Range) first() string { return max(r.Prefix, r.Start) }

// through returns the part of the range that a scan has passed with this key.
func (r Range) through(key string, isReverse bool) Range {
	if isReverse {
		return Range{r.Prefix, key, r.End}
	}
	return Range{r.Prefix, r.Start, key + "\x00"}
}

func (r Range) encode() *pb.KeyRange {
	return &pb.KeyRange{Prefix: []byte(r.Prefix), Start: []byte(r.Start), End: []byte(r.End)}
}

// Scan yields the keys of a range in byte order, as they were at one moment. An error is the last
// thing that it yields. [Options].Timeout applies to each page.
//
// A range of more than 10,000 keys or 1 MiB may be read from a snapshot, and about 4 MiB are
// read before the first key is yielded, so give a [Limit] if you need only a few. A longer scan
// keeps its snapshot until the loop ends, and fails with [ReasonNotFound] if that is lost. See
// [Atomic].
func (c *Client) Scan(ctx context.Context, r Range, options ...ReadOption) iter.Seq2[Entry, error] {
	return c.scan(ctx, nil, r, options)
}

func (c *Client) scan(ctx context.Context, snapshot []byte, r Range,
	options []ReadOption) iter.Seq2[Entry, error] {
	return func(yield func(Entry, error) bool) {
		scan := r.request(snapshot, options)
		for page, err := range c.pagesOfCall(ctx, scan, limitOf(options), options, readAheadOfLoop) {
			if err != nil {
				yield(Entry{}, err)
			}
			for _, found := range page.GetEntries() {
				entry, err := c.scannedEntry(found, options)
				if !yield(entry, err) || err != nil {
					return
				}
			}
		}
	}
}

func (c *Client) scannedEntry(found *pb.ScanResponse_Entry, options []ReadOption) (Entry, error) {
	entry := newEntry(string(found.Key), found)
	if err := c.checkParts(entry, slices.Contains(options, OmitValues)); err != nil {
		return Entry{}, during("scan", err)
	}
	return entry, nil
}

// A Page is a part of a scan.
type Page struct {
	Entries []Entry

	// Cursor continues behind the entries, in any process, with the same range and direction. It is
	// empty at the end of the range.
	Cursor []byte
}

// ScanPage returns the limit keys that follow a cursor, and fewer only at the end of the range. The
// cursor for the first page is nil. Each page shows one state, but two pages may show different
// ones.
func (c *Client) ScanPage(ctx context.Context, r Range, limit int, cursor []byte,
	options ...ReadOption) (Page, error) {
	return c.scanPage(ctx, nil, r, limit, cursor, options)
}

func (c *Client) scanPage(ctx context.Context, snapshot []byte, r Range, limit int, cursor []byte,
	options []ReadOption) (Page, error) {
	scan := r.request(snapshot, options)
	scan.After = cursor
	var result Page
	wanted := min(int64(limit), limitOf(options))
	for page, err := range c.pagesOfCall(ctx, scan, wanted, options, readAheadOfAll) {
		if err != nil {
			return Page{}, err
		}
		for _, found := range page.GetEntries() {
			entry, err := c.scannedEntry(found, options)
			if err != nil {
				return Page{}, err
			}
			result.Entries = append(result.Entries, entry)
		}
		result.Cursor = page.GetNext()
	}
	return result, nil
}

// Count returns the number of keys that a range has at one moment.
func (c *Client) Count(ctx context.Context, r Range, options ...ReadOption) (int64, error) {
	return c.count(ctx, nil, r, options)
}

func (c *Client) count(ctx context.Context, snapshot []byte, r Range, options []ReadOption) (
	int64, error) {
	scan, limit := r.request(snapshot, options), limitOf(options)
	scan.Want, scan.Reverse = pb.ScanRequest_WANT_COUNT, false
	var count int64
	for page, err := range c.pagesOfCall(ctx, scan, limit, options, readAheadOfAll) {
		if err != nil {
			return 0, err
		}
		count += int64(page.GetCount())
	}
	return min(count, limit), nil
}

// request takes the token of a snapshot, or nil.
func (r Range) request(snapshot []byte, options []ReadOption) *pb.ScanRequest {
	scan := &pb.ScanRequest{Prefix: []byte(r.Prefix), Start: []byte(r.Start), End: []byte(r.End),
		Want: pb.ScanRequest_WANT_VALUES, Consistency: consistency(options),
		Reverse: slices.Contains(options, Reverse), AcceptsParts: true, Snapshot: snapshot}
	if slices.Contains(options, OmitValues) {
		scan.Want = pb.ScanRequest_WANT_HEADS
	}
	return scan
}

// pages advances scan until its range ends, or the pages have had limit keys.
func (c *Client) pages(ctx context.Context, scan *pb.ScanRequest,
	limit int64) iter.Seq2[*pb.ScanResponse, error] {
	return func(yield func(*pb.ScanResponse, error) bool) {
		for {
			page, err := c.page(ctx, scan, limit)
			scan.After, limit = page.GetNext(), limit-int64(page.GetCount())
			if !yield(page, err) || len(scan.After) == 0 || limit <= 0 {
				return
			}
		}
	}
}

func (c *Client) page(ctx context.Context, scan *pb.ScanRequest, limit int64) (
	*pb.ScanResponse, error) {
	op := operation{name: "scan", key: string(scan.Prefix),
		request: &request{Request: &pb.PipelineRequest_Operation_Scan{Scan: scan}}}
	if err := (Range{Start: string(scan.Start), End: string(scan.End)}).check(); err != nil {
		return nil, op.failed(err)
	}
	if scan.Snapshot != nil && len(scan.Snapshot) == 0 {
		return nil, op.failed(invalid("the token of the snapshot is empty; give Snapshot.Token"))
	}
	if limit < 1 {
		return nil, op.failed(invalid("the limit is not positive; give at least 1"))
	}
	// Atomic pages and pages with a size of their own are as long as possible.
	if scan.Limit = uint32(min(limit, pageEntries)); scan.Atomic || scan.MaxBytes != 0 {
		scan.Limit = uint32(min(limit, mostScannedKeys))
	}
	answer, err := c.run(ctx, op)
	return answer.GetScan(), err
}
