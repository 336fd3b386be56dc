"""A shop that asks billing for the price. It knows nothing of muster, and reads its settings from the environment."""

import os
import socket
from urllib.request import urlopen

BILLING_URL = os.environ["BILLING_URL"]
PRODUCT = os.environ.get("PRODUCT", "tea")


def answer(path):
    match path:
        case "/":
            try:
                with urlopen(f"{BILLING_URL}/price", timeout=5) as response:
                    price = response.read().decode()
            except OSError as error:
                return "502 Bad Gateway", f"billing does not answer: {error}\n"
            return "200 OK", f"shop {socket.gethostname()} sells {PRODUCT} for {price}\n"
        case "/product":
            return "200 OK", PRODUCT
        # It must not call billing. Each service would wait for the other to be listed first.
        case "/health":
            return "200 OK", "healthy\n"
        case _:
            return "404 Not Found", "not found\n"


def app(environ, start_response):
    status, text = answer(environ["PATH_INFO"])
    start_response(status, [("Content-Type", "text/plain; charset=utf-8")])
    return [text.encode()]
