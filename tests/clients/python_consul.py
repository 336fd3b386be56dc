"""A program that registers with Consul's agent through python-consul2. registrants.ts describes how it behaves."""

import signal
import sys
import threading
import time
from urllib.parse import urlsplit

import consul
import requests

PAUSE_SECONDS = 0.25
SIGNALS = {signal.SIGUSR2, signal.SIGTERM}

url, ca_file, token, service, port, peer_service = sys.argv[1:]
service_id = f"{service}-{port}"
failing = threading.Event()


def connect():
    agent = urlsplit(url)
    return consul.Consul(host=agent.hostname, port=agent.port, scheme=agent.scheme, verify=ca_file, token=token or None)


def repeat_in_background(step):
    def loop():
        # A session of `requests` must stay in one thread.
        client = connect()
        while True:
            try:
                step(client)
            except (consul.ConsulException, requests.RequestException) as error:
                print(error, file=sys.stderr)
            time.sleep(PAUSE_SECONDS)

    threading.Thread(target=loop, daemon=True).start()


def send_heartbeat(client):
    send = client.agent.check.ttl_fail if failing.is_set() else client.agent.check.ttl_pass
    send(f"service:{service_id}", notes="a note")


index = None


def print_peers(client):
    global index
    index, entries = client.health.service(peer_service, passing=True, index=index)
    addresses = sorted("{Address}:{Port}".format_map(entry["Service"]) for entry in entries)
    print(f"peers [{' '.join(addresses)}]", flush=True)


signal.pthread_sigmask(signal.SIG_BLOCK, SIGNALS)
services = connect().agent.service
check = consul.Check.ttl("3s") | {"DeregisterCriticalServiceAfter": "1m"}
services.register(service, service_id=service_id, address="127.0.0.1", port=int(port), check=check)
repeat_in_background(send_heartbeat)
repeat_in_background(print_peers)
while signal.sigwait(SIGNALS) == signal.SIGUSR2:
    if failing.is_set():
        failing.clear()
    else:
        failing.set()
services.deregister(service_id)
