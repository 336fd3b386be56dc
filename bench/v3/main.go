// Sends the same work to muster over HTTP, or to etcd over gRPC with etcd's own client. bench/rows/v3.ts runs it.
//
// The only argument is a spec in JSON. The program prints one line when the warm-up is over, and then the result in JSON.
package main

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"os"
	"slices"
	"sync"
	"time"
)

type spec struct {
	// "muster" or "etcd".
	Store string
	// The leader comes first.
	Endpoints []string
	// Whether the clients use all members, or only the leader. Each has its own connection.
	IsSpread bool
	CA       string
	// A key of `workloads`.
	Workload   string
	Clients    int
	Keys       int
	ValueBytes int
	// Operations a second, of all clients together. With 0, each client goes as fast as it can.
	Rate          int
	WarmUpSeconds float64
	Seconds       float64
}

type result struct {
	Operations int     `json:"operations"`
	Seconds    float64 `json:"seconds"`
	MedianMs   float64 `json:"medianMs"`
	P99Ms      float64 `json:"p99Ms"`
}

func main() {
	log.SetFlags(0)
	var s spec
	check(json.Unmarshal([]byte(os.Args[1]), &s))
	operations := workloads[s.Workload](s)
	run(s, operations, s.WarmUpSeconds)
	fmt.Println("measuring")
	began := time.Now()
	latencies := run(s, operations, s.Seconds)
	measured := result{Operations: len(latencies), Seconds: time.Since(began).Seconds()}
	if len(latencies) > 0 {
		slices.Sort(latencies)
		measured.MedianMs = latencies[len(latencies)/2].Seconds() * 1000
		measured.P99Ms = latencies[len(latencies)*99/100].Seconds() * 1000
	}
	check(json.NewEncoder(os.Stdout).Encode(measured))
}

// Repeats each client's operation for a time, and returns all latencies.
func run(s spec, operations []operation, seconds float64) []time.Duration {
	began := time.Now()
	end := began.Add(time.Duration(seconds * float64(time.Second)))
	latencies := make([][]time.Duration, len(operations))
	inParallel(len(operations), func(client int) {
		for turn := client; time.Now().Before(end); turn += len(operations) {
			if s.Rate > 0 {
				due := began.Add(time.Duration(turn) * time.Second / time.Duration(s.Rate))
				if due.After(end) {
					return
				}
				time.Sleep(time.Until(due))
			}
			latencies[client] = append(latencies[client], operations[client]())
		}
	})
	return slices.Concat(latencies...)
}

// Returns the connection of one client.
func (s spec) connect(client int) store {
	if s.IsSpread {
		return s.connectTo(client % len(s.Endpoints))
	}
	return s.connectTo(0)
}

func (s spec) connectTo(member int) store {
	roots := x509.NewCertPool()
	require(roots.AppendCertsFromPEM([]byte(s.CA)), "the spec has no CA")
	endpoint, config := s.Endpoints[member], &tls.Config{RootCAs: roots}
	if s.Store == "etcd" {
		return connectToEtcd(endpoint, config)
	}
	return connectToMuster(endpoint, config)
}

func inParallel(count int, work func(at int)) {
	var all sync.WaitGroup
	for at := range count {
		all.Go(func() { work(at) })
	}
	all.Wait()
}

// A run with one failed request or one wrong answer has no result.
func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func require(isRight bool, problem string) {
	if !isRight {
		check(errors.New(problem))
	}
}
