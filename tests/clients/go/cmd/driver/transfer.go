package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	kvd "git.example.org/kvd.git/client/go"
)

var errWrongTotal = errors.New("the balances do not add up to the total")

func (c *call) transfer(ctx context.Context, client *kvd.Client) error {
	amount, err := c.Amount.Int64()
	if err != nil {
		return err
	}
	runs := 0
	err = client.Transact(ctx, func(tx *kvd.Tx) error {
		if runs++; c.Guard != nil {
			tx.Require(locks.get(*c.Guard))
		}
		from, to, err := c.balances(tx, runs)
		if err != nil {
			return err
		}
		if c.Total != nil && from+to != *c.Total {
			return errWrongTotal
		}
		tx.Put(string(c.From), fmt.Append(nil, from-amount))
		tx.Put(string(c.To), fmt.Append(nil, to+amount))
		if c.Count != nil {
			tx.Increment(string(c.Count), 1)
		}
		return nil
	})
	if err != nil {
		failures.set(c.ID, err)
	}
	return err
}

func (c *call) balances(tx *kvd.Tx, run int) (from, to int64, err error) {
	isGatedBetween := c.GateBetween && run == 1
	if from, err = balance(tx, c.From); err != nil {
		return 0, 0, err
	}
	if isGatedBetween {
		c.announce(run)
	}
	if to, err = balance(tx, c.To); err == nil && !isGatedBetween {
		c.announce(run)
	}
	return from, to, err
}

func (c *call) announce(run int) {
	c.print("note", object{"run": run})
	if run == 1 && (c.Gated || c.GateBetween) {
		<-c.proceed
	}
}

func balance(tx *kvd.Tx, key []byte) (int64, error) {
	value, err := tx.Get(string(key))
	if errors.Is(err, kvd.ErrNotFound) {
		return 0, nil
	} else if err != nil {
		return 0, err
	}
	return strconv.ParseInt(string(value), 10, 64)
}
