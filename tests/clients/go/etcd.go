// Checks etcd's client for the v2 API, which talks to the members directly.

package main

import (
	"context"
	"errors"
	"slices"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/transport"
	etcd "go.etcd.io/etcd/client/v2"
)

// The arguments are a member's URL, the file of its CA, and the token of the service shop.
func checkEtcd(ctx context.Context, args []string) {
	client := must(etcd.New(etcd.Config{
		Endpoints: args[:1],
		Transport: must(transport.NewTransport(transport.TLSInfo{TrustedCAFile: args[1]}, 30*time.Second)),
		Username:  "shop",
		Password:  args[2],
	}))
	check(client.Sync(ctx))
	expect("the client learns of all members", len(client.Endpoints()), 3)

	const dir, key = "/services/shop", "/services/shop/go"
	keys := etcd.NewKeysAPI(client)
	created := must(keys.Create(ctx, key, "127.0.0.1:8001"))
	watcher := keys.Watcher(dir, &etcd.WatcherOptions{AfterIndex: created.Index, Recursive: true})

	listing := must(keys.Get(ctx, dir, &etcd.GetOptions{Recursive: true, Quorum: true})).Node.Nodes
	expect("a directory lists a new key", []any{len(listing), listing[0].Key, listing[0].Value}, []any{1, key, "127.0.0.1:8001"})

	_, err := keys.Create(ctx, key, "127.0.0.1:8002")
	expect("a key is created only once", codeOf(err), etcd.ErrorCodeNodeExist)
	_, err = keys.Set(ctx, key, "127.0.0.1:8002", &etcd.SetOptions{PrevValue: "another"})
	expect("a swap fails for another value", codeOf(err), etcd.ErrorCodeTestFailed)
	_, err = keys.Set(ctx, "/services/billing/go", "127.0.0.1:8002", nil)
	expect("a write to another service is refused", codeOf(err), etcd.ErrorCodeUnauthorized)

	must(keys.Set(ctx, key, "127.0.0.1:8002", &etcd.SetOptions{PrevIndex: created.Node.ModifiedIndex}))
	must(keys.Delete(ctx, key, nil))
	must(keys.Set(ctx, key, "127.0.0.1:8003", &etcd.SetOptions{TTL: time.Hour}))
	refreshed := must(keys.Set(ctx, key, "", &etcd.SetOptions{TTL: time.Second, Refresh: true}))
	expect("a refresh keeps the value", refreshed.Node.Value, "127.0.0.1:8003")

	var actions []string
	for !slices.Contains(actions, "expire") {
		actions = append(actions, must(watcher.Next(ctx)).Action)
	}
	expect("a watch gets past events and waits for the expiry", actions, []string{"compareAndSwap", "delete", "set", "expire"})

	_, err = keys.Get(ctx, key, &etcd.GetOptions{Quorum: true})
	expect("an expired key is not found", codeOf(err), etcd.ErrorCodeKeyNotFound)
}

func codeOf(err error) int {
	failure, _ := errors.AsType[etcd.Error](err)
	return failure.Code
}
