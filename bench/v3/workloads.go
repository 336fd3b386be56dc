// What the clients do, in terms that both stores have.
package main

import (
	"crypto/rand"
	"encoding/base64"
	"fmt"
	mathrand "math/rand/v2"
	"time"
)

// One connection to one member. Each method checks its answer.
type store interface {
	put(key, value string)
	// Writes a key with a TTL.
	register(key, value string) instance
	// Renews one instance, as a client that knows no batches does.
	refresh(one instance)
	// Renews all instances of an agent, in the cheapest way that the store has.
	renew(all []instance)
	get(key string) (value string)
	list(folder string, isLinearizable bool) (count int)
	// Returns when the watch is established.
	watch(key string, onChange func())
}

type instance struct {
	key string
	// Only etcd has leases.
	lease int64
}

// Does one operation, and returns its latency.
type operation func() time.Duration

const (
	ttlSeconds          = 3600
	instancesPerService = 20
	instancesPerAgent   = 10
)

// Each workload prepares its keys, and returns one operation for each client.
var workloads = map[string]func(spec) []operation{
	"put": eachClient(func(s spec, c store, _ int) func() {
		return func() { c.put(randomKey("/put", s.Keys), s.value()) }
	}),
	"register": eachClient(func(s spec, c store, _ int) func() {
		return func() { c.register(randomKey("/register", s.Keys), s.value()) }
	}),
	"refresh": eachClient(func(s spec, c store, client int) func() {
		own := c.register(fmt.Sprint("/refresh/", client), s.value())
		return func() { c.refresh(own) }
	}),
	"renew": eachClient(func(s spec, c store, client int) func() {
		own := s.registerAll(c, fmt.Sprint("/renew/", client), instancesPerAgent)
		return func() { c.renew(own) }
	}),
	"get": eachClient(func(s spec, c store, client int) func() {
		s.registerAll(c, service(client), instancesPerService)
		return func() {
			value := c.get(randomKey(service(mathrand.IntN(s.Clients)), instancesPerService))
			require(len(value) == s.ValueBytes, "a value has the wrong length")
		}
	}),
	"list":             listing(false),
	"linearizableList": listing(true),
	"fill": eachClient(func(s spec, c store, client int) func() {
		for at := client; at < s.Keys; at += s.Clients {
			c.put(fmt.Sprintf("/fill/%d/%d", at%1000, at), s.value())
		}
		return nil
	}),
	"watch": watching,
}

func eachClient(prepare func(s spec, c store, client int) func()) func(spec) []operation {
	return func(s spec) []operation {
		operations := make([]operation, s.Clients)
		inParallel(s.Clients, func(client int) { operations[client] = timed(prepare(s, s.connect(client), client)) })
		return operations
	}
}

func listing(isLinearizable bool) func(spec) []operation {
	return eachClient(func(s spec, c store, client int) func() {
		s.registerAll(c, service(client), instancesPerService)
		return func() {
			count := c.list(service(mathrand.IntN(s.Clients)), isLinearizable)
			require(count == instancesPerService, "a listing lacks instances")
		}
	})
}

// One client writes at the leader. The latency ends when every watcher has the change. If they are spread, the first is on a follower.
func watching(s spec) []operation {
	key := "/watch/" + rand.Text()
	arrivals := make(chan time.Time, s.Clients)
	for watcher := range s.Clients {
		s.connect(watcher+1).watch(key, func() { arrivals <- time.Now() })
	}
	writer := s.connect(0)
	return []operation{func() (latency time.Duration) {
		began := time.Now()
		writer.put(key, s.value())
		for range s.Clients {
			select {
			case arrival := <-arrivals:
				latency = max(latency, arrival.Sub(began))
			case <-time.After(requestTimeout):
				require(false, "a watcher missed a change")
			}
		}
		return latency
	}}
}

func timed(work func()) operation {
	return func() time.Duration {
		began := time.Now()
		work()
		return time.Since(began)
	}
}

func (s spec) registerAll(c store, folder string, count int) []instance {
	all := make([]instance, count)
	for at := range all {
		all[at] = c.register(fmt.Sprintf("%s/%d", folder, at), s.value())
	}
	return all
}

func service(number int) string {
	return fmt.Sprint("/services/", number)
}

func randomKey(folder string, count int) string {
	return fmt.Sprintf("%s/%d", folder, mathrand.IntN(count))
}

// Random text, which does not compress, and needs no escapes in a form.
func (s spec) value() string {
	bytes := make([]byte, s.ValueBytes*3/4+1)
	rand.Read(bytes)
	return base64.RawURLEncoding.EncodeToString(bytes)[:s.ValueBytes]
}
