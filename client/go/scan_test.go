package kvd

import (
	"strings"
	"testing"
)

func TestAPageIsFullEvenIfThoseOfTheNodeAreShort(t *testing.T) {
	c, prefix := open(t)
	for _, name := range []string{"a", "b", "c", "d"} {
		must(c.Put(ctx, prefix+name, make([]byte, 600<<10)))
	}
	names := func(page Page) (all string) {
		for _, entry := range page.Entries {
			all += strings.TrimPrefix(entry.Key, prefix)
		}
		return all
	}
	keys := Range{Prefix: prefix}
	equal(t, must(c.Count(ctx, keys, Limit(3))), 3)
	for want, options := range map[string][]ReadOption{"abc d": nil, "dcb a": {Reverse}} {
		first := must(c.ScanPage(ctx, keys, 3, nil, options...))
		last := must(c.ScanPage(ctx, keys, 3, first.Cursor, options...))
		equal(t, names(first)+" "+names(last), want)
		equal(t, len(last.Cursor), 0)
	}
	equal(t, must(c.DeletePrefix(ctx, prefix)), 4)
}
