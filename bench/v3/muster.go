// A connection to muster, with Go's own HTTP client.
package main

import (
	"bufio"
	"bytes"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"
)

const requestTimeout = 30 * time.Second

type musterStore struct {
	endpoint string
	client   *http.Client
}

func connectToMuster(endpoint string, config *tls.Config) store {
	transport := &http.Transport{TLSClientConfig: config, ResponseHeaderTimeout: requestTimeout}
	return musterStore{endpoint, &http.Client{Transport: transport}}
}

func (m musterStore) put(key, value string) {
	m.call("PUT", "/v2/keys"+key, "value="+value)
}

func (m musterStore) register(key, value string) instance {
	m.call("PUT", "/v2/keys"+key, fmt.Sprintf("ttl=%d&value=%s", ttlSeconds, value))
	return instance{key: key}
}

func (m musterStore) refresh(one instance) {
	m.call("PUT", "/v2/keys"+one.key, fmt.Sprint("refresh=true&prevExist=true&ttl=", ttlSeconds))
}

func (m musterStore) renew(all []instance) {
	var keys []string
	for _, one := range all {
		keys = append(keys, one.key)
	}
	body, err := json.Marshal(map[string]any{"keys": keys, "ttl": ttlSeconds})
	check(err)
	answer := m.call("POST", "/muster/v1/renew", string(body))
	require(!bytes.Contains(answer, []byte("errorCode")), "a key was not renewed")
}

func (m musterStore) get(key string) string {
	var answer struct{ Node struct{ Value string } }
	check(json.Unmarshal(m.call("GET", "/v2/keys"+key, ""), &answer))
	return answer.Node.Value
}

func (m musterStore) list(folder string, isLinearizable bool) int {
	var answer struct {
		Node struct{ Nodes []struct{ Key, Value string } }
	}
	check(json.Unmarshal(m.call("GET", fmt.Sprintf("/v2/keys%s?quorum=%t", folder, isLinearizable), ""), &answer))
	return len(answer.Node.Nodes)
}

func (m musterStore) watch(key string, onChange func()) {
	events := bufio.NewScanner(m.send("GET", "/v2/keys"+key+"?wait=true&stream=true", "").Body)
	go func() {
		for events.Scan() {
			onChange()
		}
	}()
}

func (m musterStore) call(method, path, body string) []byte {
	response := m.send(method, path, body)
	defer response.Body.Close()
	answer, err := io.ReadAll(response.Body)
	check(err)
	return answer
}

func (m musterStore) send(method, path, body string) *http.Response {
	request, err := http.NewRequest(method, m.endpoint+path, strings.NewReader(body))
	check(err)
	switch method {
	case "PUT":
		request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	case "POST":
		request.Header.Set("Content-Type", "application/json")
	}
	response, err := m.client.Do(request)
	check(err)
	if response.StatusCode >= 300 {
		check(fmt.Errorf("%s %s: %s", method, path, response.Status))
	}
	return response
}
