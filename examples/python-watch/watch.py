import json, threading, time
from http.client import HTTPException
from urllib.error import HTTPError
from urllib.parse import quote, urlencode
from urllib.request import Request, urlopen

KEYS = "http://127.0.0.1:2379/v2/keys"
NO_ANSWER = (OSError, HTTPException, ValueError)  # refused, timed out, cut off or empty


def call(method, key, **params):
    """Returns the answer, which may be an error of the API, and X-Etcd-Index."""
    request = Request(f"{KEYS}{quote(key)}?{urlencode(params)}", method=method)
    try:
        response = urlopen(request, timeout=60 if "wait" in params else 10)
    except HTTPError as error:
        response = error
    with response:
        return json.load(response), int(response.headers.get("X-Etcd-Index", 0))


def register(key, address, ttl=30):
    while True:
        try:
            answer, _ = call("PUT", key, refresh="true", prevValue=address, ttl=ttl)
            if answer.get("errorCode") in (100, 101):  # missing, expired or outdated
                answer, _ = call("PUT", key, value=address, ttl=ttl)
            if "errorCode" in answer:
                print("not registered:", answer)
        except NO_ANSWER as error:
            print("not registered:", error)
        time.sleep(ttl / 3)


def follow(directory):
    """Yields the keys of a directory with their values, now and after each change."""
    index = None  # None: the directory has to be read
    while True:
        try:
            if index is None:
                answer, now = call("GET", directory, quorum="true")
                if answer.get("errorCode") in (None, 100):  # 100: it does not exist yet
                    nodes = answer.get("node", {}).get("nodes", [])
                    values, index = {n["key"]: n["value"] for n in nodes if "value" in n}, now
                    yield values
                    continue
            else:
                answer, _ = call("GET", directory, wait="true", recursive="true", waitIndex=index + 1)
                node = answer.get("node", {})
                if answer.get("errorCode") == 401 or node.get("dir"):
                    index = None  # events were lost, or a whole directory changed
                    continue
                if node:
                    index = node["modifiedIndex"]
                    if "value" in node:
                        values[node["key"]] = node["value"]
                    else:  # deleted or expired
                        values.pop(node["key"], None)
                    yield values
                    continue
            print("retrying after", answer)
        except NO_ANSWER:
            pass  # ask again with the same index, so nothing is missed
        time.sleep(1)


threading.Thread(target=register, args=("/services/api/a", "10.0.0.7:9000"), daemon=True).start()
for instances in follow("/services/api"):
    print(sorted(instances.values()), flush=True)
