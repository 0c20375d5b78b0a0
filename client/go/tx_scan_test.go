package kvd

import (
	"errors"
	"fmt"
	"testing"
)

func TestAGetAgreesWithAnEarlierScanAsFarAsThatHasRead(t *testing.T) {
	c, prefix := open(t)
	putAll := func(value string, names ...string) {
		for _, name := range names {
			must(c.Put(ctx, prefix+name, []byte(value)))
		}
	}
	putAll("old", "b", "c")
	var seen []string
	err := c.Transact(ctx, func(tx *Tx) error {
		must(tx.Scan(Range{Prefix: prefix}, Limit(1)))
		if seen == nil {
			putAll("new", "a", "b", "c")
		}
		got := must(tx.GetMany([]string{prefix + "a", prefix + "b", prefix + "c"}))
		seen = append(seen,
			fmt.Sprintf("%s,%s,%s", got[prefix+"a"], got[prefix+"b"], got[prefix+"c"]))
		return errors.ErrUnsupported
	})
	equal(t, err, errors.ErrUnsupported)
	equal(t, seen, []string{",old,new", "new,new,new"})
}

func TestARefusedRangeFailsTheRunEvenIfTheFunctionIgnoresIt(t *testing.T) {
	c, key := open(t)
	err := c.Transact(ctx, func(tx *Tx) error {
		tx.Put(key, nil)
		tx.DeleteRange(Range{})
		return nil
	})
	fails(t, err, ErrInvalid, "all keys")
	equal(t, errorOf(c.Get(ctx, key)), ErrNotFound)
}
