package main

import (
	"crypto/rand"
	"fmt"
	random "math/rand/v2"
)

// The stores have these keys. ../README.md describes them.
const (
	keyCount    = 10_000
	manyKeys    = 100
	watchedKeys = 2000
	valueBytes  = 100
	largeBytes  = 100_000
	hugeBytes   = 16 << 20
)

// Values are slices of these letters, which begin within the first MiB.
var letters = randomLetters(hugeBytes + 1<<20)

func randomLetters(count int) []byte {
	all := make([]byte, count)
	must(rand.Read(all))
	for i := range all {
		all[i] = 'a' + all[i]%26
	}
	return all
}

func value(size int) []byte {
	first := random.N(1 << 20)
	return letters[first : first+size]
}

func key(number int) string        { return fmt.Sprintf("k/%05d", number) }
func largeKey(number int) string   { return fmt.Sprintf("big/%d", number%10) }
func watchedKey(number int) string { return fmt.Sprintf("w/%05d", number) }
func anyKey() string               { return key(random.N(keyCount)) }
func anyKeys() []string            { return keysFrom(random.N(keyCount - manyKeys)) }
func prefixOfTen() string          { return fmt.Sprintf("k/%04d", random.N(keyCount/10)) }
func prefixOfHundred() string      { return fmt.Sprintf("k/%03d", random.N(keyCount/100)) }

func twoKeys() (string, string) {
	return key(random.N(keyCount / 2)), key(keyCount/2 + random.N(keyCount/2))
}

func keysFrom(first int) []string {
	keys := make([]string, manyKeys)
	for i := range keys {
		keys[i] = key(first + i)
	}
	return keys
}

// taggedKeys returns keys of one partition.
func taggedKeys(number int) []string {
	keys := make([]string, manyKeys)
	for i := range keys {
		keys[i] = fmt.Sprintf("{b%d}/%d", number%20, i)
	}
	return keys
}
