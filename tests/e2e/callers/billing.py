# A WSGI application that answers slowly with its port, and ends its server at an order if its greeting is bad.
import os, signal, time


def app(environ, start_response):
    if os.environ.get("GREETING") == "fatal" and environ["REQUEST_METHOD"] == "POST":
        os.kill(os.getppid(), signal.SIGQUIT)
    environ["wsgi.input"].read()
    # The delay keeps requests in flight whenever the program is stopped.
    time.sleep(0.05)
    start_response("200 OK", [])
    return [os.environ["MUSTER_SERVICE_PORT"].encode()]
