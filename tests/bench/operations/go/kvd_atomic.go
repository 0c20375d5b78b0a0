//go:build !no_atomic

package main

import kvd "git.example.org/kvd.git/client/go"

func init() { notAtomic = []kvd.ReadOption{kvd.Atomic(false)} }
