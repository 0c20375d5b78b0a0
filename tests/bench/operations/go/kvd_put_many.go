//go:build !no_put_many

package main

import kvd "git.example.org/kvd.git/client/go"

func init() {
	putMany = func(client *kvd.Client, keys []string) {
		values := make(map[string][]byte, len(keys))
		for _, key := range keys {
			values[key] = value(valueBytes)
		}
		check(client.PutMany(ctx, values))
	}
}
