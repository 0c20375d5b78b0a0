package main

import (
	"encoding/json"
	"time"

	kvd "git.example.org/kvd.git/client/go"
)

type request struct {
	item
	ID, Target, Times    int
	Op, Client           string
	Endpoints            []string
	TimeoutMs            *int64 `json:"timeout_ms"`
	WaitMs               int64  `json:"wait_ms"`
	ClusterID            string `json:"cluster_id"`
	Strict, Insecure     bool
	CAFile               string  `json:"ca_file"`
	CertFile             string  `json:"cert_file"`
	KeyFile              string  `json:"key_file"`
	FromNow              bool    `json:"from_now"`
	GateBetween          bool    `json:"gate_between"`
	AcceptsParts         bool    `json:"accepts_parts"`
	RecordAttempts       bool    `json:"record_attempts"`
	Total                *int64  `json:",string"`
	After                *uint64 `json:",string"`
	Through              uint64  `json:",string"`
	Mirrored             bool
	Guard, Snapshot      *int
	Restarts, Summary    bool
	GateAfter            int `json:"gate_after"`
	Take                 int
	SameHistory          bool `json:"same_history"`
	RecordUpdates        bool `json:"record_updates"`
	Amount               json.Number
	Gated                bool
	Keys                 [][]byte
	Entries              []item
	Items, Steps, Ranges []item
	From, To, Count      []byte
	Resume, Cursor       []byte
}

type item struct {
	Action             string
	Key, Value         []byte
	Prefix, Start, End []byte
	Reverse, Stale     bool
	Atomic             *bool
	Limit              *int
	StopAt             *int    `json:"stop_at"`
	By                 int64   `json:",string"`
	IfVersion          *uint64 `json:"if_version,string"`
	IfValue            *[]byte `json:"if_value"`
	IfExists           *bool   `json:"if_exists"`
	IfEnd              string  `json:"if_end"`
	TTLMs              *int64  `json:"ttl_ms"`
	ExpiresAtMs        *int64  `json:"expires_at_ms"`
	KeepTTL            bool    `json:"keep_ttl"`
	TTLIfNewMs         *int64  `json:"ttl_if_new_ms"`
	RequestID          *string `json:"request_id"`
}

func milliseconds(ms int64) time.Duration { return time.Duration(ms) * time.Millisecond }

func (r request) keys() (keys []string) {
	for _, key := range r.Keys {
		keys = append(keys, string(key))
	}
	return keys
}

func (r request) values() map[string][]byte {
	values := map[string][]byte{}
	for _, entry := range r.Entries {
		values[string(entry.Key)] = entry.Value
	}
	return values
}

func (r request) items() (items []kvd.Item) {
	others := map[string]func(string, ...kvd.WriteOption) kvd.Item{
		"delete": kvd.Delete, "touch": kvd.Touch, "check": kvd.Check}
	for _, i := range r.Items {
		switch i.Action {
		case "put":
			items = append(items, kvd.Put(string(i.Key), i.Value, i.options()...))
		case "append":
			items = append(items, kvd.Append(string(i.Key), i.Value, i.options()...))
		case "empty":
			items = append(items, kvd.CheckEmpty(i.keyRange()))
		case "increment":
			items = append(items, kvd.Increment(string(i.Key), i.By, i.options()...))
		default:
			items = append(items, others[i.Action](string(i.Key), i.options()...))
		}
	}
	if r.Guard != nil {
		items = append(items, locks.get(*r.Guard).Guard())
	}
	return items
}

func (i item) keyRange() kvd.Range {
	return kvd.Range{Prefix: string(i.Prefix), Start: string(i.Start), End: string(i.End)}
}

func (i item) isAtomic() bool { return i.Atomic != nil && *i.Atomic }

func (i item) readOptions() (options []kvd.ReadOption) {
	if i.Stale {
		options = append(options, kvd.Stale)
	}
	if i.Reverse {
		options = append(options, kvd.Reverse)
	}
	if i.Atomic != nil {
		options = append(options, kvd.Atomic(*i.Atomic))
	}
	if i.Limit != nil {
		options = append(options, kvd.Limit(*i.Limit))
	}
	return options
}

func (i item) options() (options []kvd.WriteOption) {
	add := func(option kvd.WriteOption) { options = append(options, option) }
	if i.IfVersion != nil {
		add(kvd.IfVersion(*i.IfVersion))
	}
	if i.IfValue != nil {
		add(kvd.IfValue(*i.IfValue))
	}
	if i.IfExists != nil {
		add(map[bool]kvd.WriteOption{true: kvd.IfExists(), false: kvd.IfAbsent()}[*i.IfExists])
	}
	if i.IfEnd != "" {
		add(kvd.IfEnd(map[string]kvd.End{"none": kvd.EndNone, "set": kvd.EndSet,
			"before": kvd.EndBefore, "after": kvd.EndAfter}[i.IfEnd]))
	}
	if i.TTLMs != nil {
		add(kvd.TTL(milliseconds(*i.TTLMs)))
	}
	if i.ExpiresAtMs != nil {
		add(kvd.ExpiresAt(time.UnixMilli(*i.ExpiresAtMs)))
	}
	if i.KeepTTL {
		add(kvd.KeepTTL())
	}
	if i.TTLIfNewMs != nil {
		add(kvd.TTLIfNew(milliseconds(*i.TTLIfNewMs)))
	}
	if i.RequestID != nil {
		add(kvd.WithRequestID(*i.RequestID))
	}
	return options
}
