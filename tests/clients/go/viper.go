// Checks viper's remote providers for Consul and for etcd's v2 API, which talk to a local proxy.

package main

import (
	"context"
	"net/http"
	"strings"

	"github.com/spf13/viper"
	_ "github.com/spf13/viper/remote"
)

type remoteProvider struct{ name, endpoint, path string }

func (p remoteProvider) Provider() string      { return p.name }
func (p remoteProvider) Endpoint() string      { return p.endpoint }
func (p remoteProvider) Path() string          { return p.path }
func (p remoteProvider) SecretKeyring() string { return "" }

// The argument is the proxy's address.
func checkViper(_ context.Context, args []string) {
	checkViperProvider(remoteProvider{"consul", args[0], "/config/shop/consul.json"})
	checkViperProvider(remoteProvider{"etcd", "http://" + args[0], "/config/shop/etcd.json"})
}

// store returns once the proxy's member has the value. The provider for etcd reads without a quorum, and could miss it before.
func store(provider remoteProvider, value string) {
	muster("set", provider.path, value)
	address := strings.TrimPrefix(provider.endpoint, "http://")
	check(must(http.Get("http://" + address + "/v2/keys" + provider.path + "?quorum=true")).Body.Close())
}

func checkViperProvider(provider remoteProvider) {
	store(provider, `{"db":{"pool":1}}`)
	settings := viper.New()
	settings.SetConfigType("json")
	check(settings.AddRemoteProvider(provider.name, provider.endpoint, provider.path))
	check(settings.ReadRemoteConfig())
	expect(provider.name+" reads a document", settings.GetInt("db.pool"), 1)

	store(provider, `{"db":{"pool":2}}`)
	check(settings.WatchRemoteConfig())
	expect(provider.name+" reads it again", settings.GetInt("db.pool"), 2)

	// WatchRemoteConfigOnChannel reads this channel too, but then writes to the settings without a lock.
	responses, _ := viper.RemoteConfig.WatchChannel(provider)
	received := make(chan string, 1)
	go func() {
		for response := range responses {
			check(response.Error)
			// The watch of Consul begins with the current value.
			if value := string(response.Value); value != `{"db":{"pool":2}}` {
				received <- value
			}
		}
	}()
	// The watch of etcd has no index and does not say when it has begun, so it may miss the first writes.
	for len(received) == 0 {
		store(provider, `{"db":{"pool":3}}`)
	}
	expect(provider.name+" watches it", <-received, `{"db":{"pool":3}}`)
}
