package kvd

import (
	"context"
	"iter"
	"slices"

	"git.example.org/kvd.git/client/go/internal/pb"
)

// A Range is the keys that satisfy each field that is not empty.
type Range struct {
	Prefix string
	Start  string // Inclusive.
	End    string // Exclusive.
}

// Scan yields the keys of a range in byte order. It holds one page at a time, and
// [Options].Timeout applies to each page. An error is the last thing that it yields.
func (c *Client) Scan(ctx context.Context, r Range, options ...ReadOption) iter.Seq2[Entry, error] {
	want := pb.ScanRequest_WANT_VALUES
	if slices.Contains(options, OmitValues) {
		want = pb.ScanRequest_WANT_HEADS
	}
	return func(yield func(Entry, error) bool) {
		for page, err := range c.pages(ctx, r, want, options) {
			if err != nil {
				yield(Entry{}, err)
			}
			for _, entry := range page.GetEntries() {
				if !yield(newEntry(string(entry.Key), entry), nil) {
					return
				}
			}
		}
	}
}

// Count returns the number of keys in a range.
func (c *Client) Count(ctx context.Context, r Range, options ...ReadOption) (int64, error) {
	var count int64
	for page, err := range c.pages(ctx, r, pb.ScanRequest_WANT_COUNT, options) {
		if err != nil {
			return 0, err
		}
		count += int64(page.GetCount())
	}
	return count, nil
}

func (c *Client) pages(ctx context.Context, r Range, want pb.ScanRequest_Want,
	options []ReadOption) iter.Seq2[*pb.ScanResponse, error] {
	return func(yield func(*pb.ScanResponse, error) bool) {
		scan := &pb.ScanRequest{Prefix: []byte(r.Prefix), Start: []byte(r.Start),
			End: []byte(r.End), Want: want, Consistency: consistency(options)}
		op := operation{name: "scan", key: r.Prefix,
			request: &request{Request: &pb.PipelineRequest_Operation_Scan{Scan: scan}}}
		if r.End != "" && r.Start > r.End {
			yield(nil, op.failed(invalid("the range is upside down: its start %s comes after "+
				"its end %s; swap them", quote(r.Start), quote(r.End))))
			return
		}
		for {
			answer, err := c.run(ctx, op)
			scan.After = answer.GetScan().GetNext()
			if !yield(answer.GetScan(), err) || len(scan.After) == 0 {
				return
			}
		}
	}
}
