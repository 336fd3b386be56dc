// Programs that register with Consul's agent, through go-kit or consul/api. registrants.ts describes how they behave.

package main

import (
	"context"
	"fmt"
	"log"
	"net"
	"os"
	"os/signal"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/go-kit/kit/sd"
	"github.com/go-kit/kit/sd/consul"
	kitlog "github.com/go-kit/log"
	"github.com/hashicorp/consul/api"
	"google.golang.org/grpc"
	"google.golang.org/grpc/health"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
)

const pause = 250 * time.Millisecond

type registrant struct {
	client       *api.Client
	registration *api.AgentServiceRegistration
	address      string
	peerService  string
	signals      chan os.Signal
}

func newRegistrant(args []string) *registrant {
	// The test decides how long these programs run.
	watchdog.Stop()
	url, caFile, token, service, port, peerService := args[0], args[1], args[2], args[3], args[4], args[5]
	signals := make(chan os.Signal, 2)
	signal.Notify(signals, syscall.SIGUSR2, syscall.SIGTERM)
	return &registrant{
		client: must(api.NewClient(&api.Config{Address: url, TLSConfig: api.TLSConfig{CAFile: caFile}, Token: token})),
		registration: &api.AgentServiceRegistration{
			ID:      service + "-" + port,
			Name:    service,
			Address: "127.0.0.1",
			Port:    must(strconv.Atoi(port)),
			Check:   &api.AgentServiceCheck{DeregisterCriticalServiceAfter: "1m"},
		},
		address:     "127.0.0.1:" + port,
		peerService: peerService,
		signals:     signals,
	}
}

// serve returns at SIGTERM.
func (r *registrant) serve(setHealthy func(bool)) {
	for healthy := false; <-r.signals == syscall.SIGUSR2; healthy = !healthy {
		setHealthy(healthy)
	}
}

func printPeers(addresses []string) {
	fmt.Printf("peers [%s]\n", strings.Join(slices.Sorted(slices.Values(addresses)), " "))
}

// The Registrar returns no error. It only logs one.
func registerWithGoKit(_ context.Context, args []string) {
	r := newRegistrant(args)
	r.registration.Check.TCP, r.registration.Check.Interval = r.address, "1s"
	listener := listenAndHangUp(r.address)
	client, logger := consul.NewClient(r.client), kitlog.NewLogfmtLogger(os.Stderr)
	registrar := consul.NewRegistrar(client, r.registration, logger)
	registrar.Register()
	defer registrar.Deregister()

	events := make(chan sd.Event, 1)
	consul.NewInstancer(client, logger, r.peerService, nil, true).Register(events)
	go func() {
		for event := range events {
			if event.Err == nil {
				printPeers(event.Instances)
			}
		}
	}()
	r.serve(func(healthy bool) {
		if healthy {
			listener = listenAndHangUp(r.address)
		} else {
			check(listener.Close())
		}
	})
}

func listenAndHangUp(address string) net.Listener {
	listener := must(net.Listen("tcp", address))
	go func() {
		for {
			connection, err := listener.Accept()
			if err != nil {
				return
			}
			connection.Close()
		}
	}()
	return listener
}

func registerWithTTL(_ context.Context, args []string) {
	r := newRegistrant(args)
	r.registration.Check.TTL = "3s"
	r.register()
	defer r.deregister()

	var failing atomic.Bool
	go func() {
		for range time.Tick(pause) {
			status := api.HealthPassing
			if failing.Load() {
				status = api.HealthCritical
			}
			if err := r.client.Agent().UpdateTTL("service:"+r.registration.ID, "a note", status); err != nil {
				log.Print(err)
			}
		}
	}()
	r.serve(func(healthy bool) { failing.Store(!healthy) })
}

func registerWithGRPC(_ context.Context, args []string) {
	r := newRegistrant(args)
	r.registration.Check.GRPC, r.registration.Check.Interval = r.address+"/shop.Orders", "1s"
	server, healthServer := grpc.NewServer(), health.NewServer()
	healthServer.SetServingStatus("shop.Orders", healthpb.HealthCheckResponse_SERVING)
	healthpb.RegisterHealthServer(server, healthServer)
	go server.Serve(must(net.Listen("tcp", r.address)))
	r.register()
	defer r.deregister()

	// The server as a whole keeps serving, so a check that ignores the service's name would keep passing.
	r.serve(func(healthy bool) {
		status := healthpb.HealthCheckResponse_NOT_SERVING
		if healthy {
			status = healthpb.HealthCheckResponse_SERVING
		}
		healthServer.SetServingStatus("shop.Orders", status)
	})
}

func (r *registrant) register() {
	if err := r.client.Agent().ServiceRegister(r.registration); err != nil {
		log.Fatal(err)
	}
	go r.watchPeers()
}

func (r *registrant) deregister() {
	check(r.client.Agent().ServiceDeregister(r.registration.ID))
}

func (r *registrant) watchPeers() {
	var index uint64
	for range time.Tick(pause) {
		entries, meta, err := r.client.Health().Service(r.peerService, "", true, &api.QueryOptions{WaitIndex: index})
		if err != nil {
			log.Print(err)
			continue
		}
		index = meta.LastIndex
		var addresses []string
		for _, entry := range entries {
			addresses = append(addresses, fmt.Sprintf("%s:%d", entry.Service.Address, entry.Service.Port))
		}
		printPeers(addresses)
	}
}
