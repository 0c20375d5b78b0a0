"""A WSGI application that counts requests, and its configuration for gunicorn."""

import contextlib
from typing import Any
from wsgiref.types import StartResponse, WSGIEnvironment

import kvd

client = kvd.Client()


def application(environ: WSGIEnvironment, start_response: StartResponse) -> list[bytes]:
    folder, _, name = environ["PATH_INFO"].rpartition("/")
    if environ["REQUEST_METHOD"] != "POST" or folder != "/count":
        status, text = "404 Not Found", "POST /count/NAME"
    else:
        try:
            status, text = "200 OK", str(client.increment(f"visits/{name}").value)
        except kvd.Error as error:
            status, text = "503 Service Unavailable", str(error)
    body = text.encode()
    start_response(status, [("Content-Type", "text/plain"), ("Content-Length", str(len(body)))])
    return [body]


def when_ready(arbiter: Any) -> None:
    """Runs before the workers are forked, so they inherit a client that has written."""
    from web_app import client  # gunicorn has run this file twice.

    with contextlib.suppress(kvd.Error):
        client.increment("starts")
    print(arbiter.LISTENERS[0].getsockname()[1], flush=True)
