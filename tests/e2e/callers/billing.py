# A WSGI application that answers slowly with its port.
import os, time


def app(environ, start_response):
    environ["wsgi.input"].read()
    time.sleep(0.05)
    start_response("200 OK", [])
    return [os.environ["MUSTER_SERVICE_PORT"].encode()]
