package main

import (
	"encoding/json"
	"time"

	kvd "git.example.org/kvd.git/client/go"
)

type request struct {
	item
	ID, Target, Times  int
	Op, Client         string
	Endpoints          []string
	TimeoutMs          *int64 `json:"timeout_ms"`
	WaitMs             int64  `json:"wait_ms"`
	CAFile             string `json:"ca_file"`
	CertFile           string `json:"cert_file"`
	KeyFile            string `json:"key_file"`
	FromNow            bool   `json:"from_now"`
	By                 int64  `json:",string"`
	Amount             json.Number
	Stale, Gated       bool
	Keys               [][]byte
	Items              []item
	From, To           []byte
	Prefix, Start, End []byte
	Resume             []byte
}

type item struct {
	Action      string
	Key, Value  []byte
	IfVersion   *uint64 `json:"if_version,string"`
	IfValue     *[]byte `json:"if_value"`
	IfExists    *bool   `json:"if_exists"`
	IfEnd       string  `json:"if_end"`
	TTLMs       *int64  `json:"ttl_ms"`
	ExpiresAtMs *int64  `json:"expires_at_ms"`
	KeepTTL     bool    `json:"keep_ttl"`
	TTLIfNewMs  *int64  `json:"ttl_if_new_ms"`
	RequestID   *string `json:"request_id"`
}

func milliseconds(ms int64) time.Duration { return time.Duration(ms) * time.Millisecond }

func (r request) keys() (keys []string) {
	for _, key := range r.Keys {
		keys = append(keys, string(key))
	}
	return keys
}

func (r request) items() (items []kvd.Item) {
	others := map[string]func(string, ...kvd.WriteOption) kvd.Item{
		"delete": kvd.Delete, "touch": kvd.Touch, "check": kvd.Check}
	for _, i := range r.Items {
		if i.Action == "put" {
			items = append(items, kvd.Put(string(i.Key), i.Value, i.options()...))
		} else {
			items = append(items, others[i.Action](string(i.Key), i.options()...))
		}
	}
	return items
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
