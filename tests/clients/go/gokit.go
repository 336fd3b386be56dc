// Checks go-kit's instancer for Consul, which talks to a local proxy.

package main

import (
	"context"

	"github.com/go-kit/kit/sd"
	"github.com/go-kit/kit/sd/consul"
	"github.com/go-kit/log"
	"github.com/hashicorp/consul/api"
)

// The argument is the proxy's address.
func checkGoKit(_ context.Context, args []string) {
	register("orders", "8001", "--tag", "eu")
	register("orders", "8002", "--tag", "us")
	client := consul.NewClient(must(api.NewClient(&api.Config{Address: args[0]})))
	instancer := consul.NewInstancer(client, log.NewNopLogger(), "orders", []string{"eu"}, true)
	defer instancer.Stop()

	// Register sends the current state before it returns.
	events := make(chan sd.Event, 1)
	instancer.Register(events)
	expect("the instancer has the instances with its tag", <-events, sd.Event{Instances: []string{"127.0.0.1:8001"}})

	register("orders", "8003", "--tag", "eu")
	expect("it sees a new instance", <-events, sd.Event{Instances: []string{"127.0.0.1:8001", "127.0.0.1:8003"}})

	muster("deregister", "orders", "8001")
	expect("it drops an instance that has left", <-events, sd.Event{Instances: []string{"127.0.0.1:8003"}})
}
