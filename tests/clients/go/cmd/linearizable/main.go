// Porcupine, with the one model that tests/clients/histories needs: a map of keys to values.
//
// Reads one history per line, as a JSON array of steps, and prints "Ok" or "Illegal" for each, or
// "Unknown" if the search has run out of time.
package main

import (
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"log"
	"maps"
	"os"
	"strconv"
	"time"

	"github.com/anishathalye/porcupine"
)

// An absent key has the empty value, and counts as 0.
type state = map[string]string

// A step takes effect atomically, at one moment from Begin to End.
type step struct {
	Begin, End int64
	Sees       state // The keys have these values.
	Misses     state // The keys have other values than these.
	Puts       state
	Adds       map[string]int64
}

func (s step) fits(before state) bool {
	for key, value := range s.Sees {
		if before[key] != value {
			return false
		}
	}
	for key, value := range s.Misses {
		if before[key] == value {
			return false
		}
	}
	return true
}

func (s step) apply(before state) state {
	after := maps.Clone(before)
	maps.Copy(after, s.Puts)
	for key, amount := range s.Adds {
		number, _ := strconv.ParseInt(after[key], 10, 64)
		after[key] = fmt.Sprint(number + amount)
	}
	maps.DeleteFunc(after, func(_, value string) bool { return value == "" })
	return after
}

var model = porcupine.Model{
	Init: func() any { return state{} },
	Step: func(before, input, _ any) (bool, any) {
		if s := input.(step); s.fits(before.(state)) {
			return true, s.apply(before.(state))
		}
		return false, before
	},
	Equal: func(one, other any) bool { return maps.Equal(one.(state), other.(state)) },
}

func main() {
	timeout := flag.Duration("timeout", time.Minute, "the time for one history")
	flag.Parse()
	for input := json.NewDecoder(os.Stdin); ; {
		var steps []step
		if err := input.Decode(&steps); err == io.EOF {
			return
		} else if err != nil {
			log.Fatal("read a history: ", err)
		}
		var history []porcupine.Operation
		for _, s := range steps {
			history = append(history, porcupine.Operation{Input: s, Call: s.Begin, Return: s.End})
		}
		fmt.Println(porcupine.CheckOperationsTimeout(model, history, *timeout))
	}
}
