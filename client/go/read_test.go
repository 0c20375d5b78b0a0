package kvd

import (
	"errors"
	"testing"

	"git.example.org/kvd.git/client/go/internal/pb"
)

func TestAKeyWithPartsIsRefusedUnlessItsValueIsLeftOut(t *testing.T) {
	c := openFake(t, func(r *request) *answer {
		if r.GetScan() != nil {
			page := &pb.ScanResponse{Count: 1,
				Entries: []*pb.ScanResponse_Entry{{Key: []byte("large"), HasParts: true}}}
			return &answer{Result: &pb.PipelineResponse_Answer_Scan{Scan: page}}
		}
		return &answer{Result: &pb.PipelineResponse_Answer_Get{
			Get: &pb.GetResponse{Found: true, HasParts: true}}}
	})
	if _, err := c.Get(ctx, "large"); !errors.Is(err, ErrHasParts) {
		t.Errorf("Get: got %v, want ErrHasParts", err)
	}
	if _, err := c.ScanPage(ctx, Range{}, 1, nil); !errors.Is(err, ErrHasParts) {
		t.Errorf("ScanPage: got %v, want ErrHasParts", err)
	}
	listed := must(c.ScanPage(ctx, Range{}, 1, nil, OmitValues)).Entries[0]
	if got := must(c.Get(ctx, "large", OmitValues)); !got.HasParts || !listed.HasParts {
		t.Errorf("without values: got %v and %v, want both with HasParts", got, listed)
	}
}
