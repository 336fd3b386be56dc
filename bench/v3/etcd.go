// A connection to etcd, with etcd's own client.
package main

import (
	"context"
	"crypto/tls"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

var ctx = context.Background()

type etcdStore struct {
	client *clientv3.Client
	// The stream that the client's KeepAlive uses. KeepAliveOnce would open a new one for each renewal, which costs etcd more.
	keepAlives etcdserverpb.Lease_LeaseKeepAliveClient
}

func connectToEtcd(endpoint string, config *tls.Config) store {
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{endpoint}, TLS: config})
	check(err)
	return &etcdStore{client: client}
}

func (e *etcdStore) put(key, value string) {
	_, err := e.client.Put(ctx, key, value)
	check(err)
}

func (e *etcdStore) register(key, value string) instance {
	lease, err := e.client.Grant(ctx, ttlSeconds)
	check(err)
	_, err = e.client.Put(ctx, key, value, clientv3.WithLease(lease.ID))
	check(err)
	return instance{key, int64(lease.ID)}
}

func (e *etcdStore) refresh(one instance) {
	e.renew([]instance{one})
}

func (e *etcdStore) renew(all []instance) {
	if e.keepAlives == nil {
		stream, err := etcdserverpb.NewLeaseClient(e.client.ActiveConnection()).LeaseKeepAlive(ctx)
		check(err)
		e.keepAlives = stream
	}
	for _, one := range all {
		check(e.keepAlives.Send(&etcdserverpb.LeaseKeepAliveRequest{ID: one.lease}))
	}
	for range all {
		answer, err := e.keepAlives.Recv()
		check(err)
		require(answer.TTL > 0, "a lease was not renewed")
	}
}

func (e *etcdStore) get(key string) string {
	answer, err := e.client.Get(ctx, key, clientv3.WithSerializable())
	check(err)
	require(len(answer.Kvs) == 1, "a key is missing")
	return string(answer.Kvs[0].Value)
}

func (e *etcdStore) list(folder string, isLinearizable bool) int {
	options := []clientv3.OpOption{clientv3.WithPrefix()}
	if !isLinearizable {
		options = append(options, clientv3.WithSerializable())
	}
	answer, err := e.client.Get(ctx, folder+"/", options...)
	check(err)
	return len(answer.Kvs)
}

func (e *etcdStore) watch(key string, onChange func()) {
	answers := e.client.Watch(ctx, key, clientv3.WithCreatedNotify())
	require((<-answers).Created, "a watch was refused")
	go func() {
		for answer := range answers {
			for range answer.Events {
				onChange()
			}
		}
	}()
}
