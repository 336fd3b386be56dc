// Checks hashicorp/consul/api, which talks to a member directly.

package main

import (
	"context"
	"errors"
	"net/http"

	"github.com/hashicorp/consul/api"
)

// The arguments are a member's URL, the file of its CA, and the token of the service shop.
func checkConsul(_ context.Context, args []string) {
	connect := func(token string) *api.Client {
		return must(api.NewClient(&api.Config{Address: args[0], TLSConfig: api.TLSConfig{CAFile: args[1]}, Token: token}))
	}
	client := connect(args[2])
	checkConsulServices(client)
	checkConsulKeys(client.KV())

	_, _, err := connect("wrong").KV().Get("config/shop/db/url", nil)
	expect("a wrong token is refused", statusOf(err), http.StatusForbidden)
	err = client.Agent().ServiceRegister(&api.AgentServiceRegistration{Name: "shop"})
	expect("a registration is not implemented", statusOf(err), http.StatusNotImplemented)
}

func checkConsulServices(client *api.Client) {
	register("web", "8001", "--tag", "eu", "--attr", "team=shop")
	services, _, err := client.Catalog().Services(nil)
	check(err)
	expect("the catalog has the service and its tags", services["web"], []string{"eu"})

	entries, meta, err := client.Health().Service("web", "eu", true, nil)
	check(err)
	instance := entries[0].Service
	expect("an instance has its address, metadata and health",
		[]any{len(entries), instance.Address, instance.Port, instance.Meta["team"], entries[0].Checks.AggregatedStatus()},
		[]any{1, "127.0.0.1", 8001, "shop", api.HealthPassing})

	// A registration writes two keys, and each of them may end a query.
	go register("web", "8002")
	for range 2 {
		entries, meta, err = client.Health().Service("web", "", true, &api.QueryOptions{WaitIndex: meta.LastIndex})
		check(err)
		if len(entries) > 1 {
			break
		}
	}
	expect("a blocking query waits for a new instance", len(entries), 2)
}

func checkConsulKeys(kv *api.KV) {
	muster("set", "/config/shop/db/url", "first")
	pair, _, err := kv.Get("config/shop/db/url", nil)
	check(err)
	expect("a key has its value", string(pair.Value), "first")

	pair, _, err = kv.Get("config/shop/missing", nil)
	check(err)
	expect("a missing key is nil", pair, nil)

	_, meta, err := kv.List("config/shop/db/", nil)
	check(err)
	go muster("set", "/config/shop/db/url", "second")
	pairs, _, err := kv.List("config/shop/db/", &api.QueryOptions{WaitIndex: meta.LastIndex})
	check(err)
	expect("a blocking query waits for a new value", string(pairs[0].Value), "second")

	_, _, err = kv.Get("config/billing/greeting", nil)
	expect("another service's key is refused", statusOf(err), http.StatusForbidden)
}

func statusOf(err error) int {
	status, _ := errors.AsType[api.StatusError](err)
	return status.Code
}
