"""A job that writes the shards of its cell. Usage: job.py SOCKET. It asks more often than a real job, so that the test is short."""
import http.client
import json
import os
import socket
import sys
import time
import uuid

import journal

SESSION = "billing-" + uuid.uuid4().hex


def sidecar(method, body=None):
    if os.path.exists(sys.argv[1] + ".silent"):
        raise OSError("the test keeps this job from asking")
    connection = http.client.HTTPConnection("sidecar")
    with socket.socket(socket.AF_UNIX) as connection.sock:
        connection.sock.settimeout(0.5)
        connection.sock.connect(sys.argv[1])
        connection.request(method, "/v1/owned?session=" + SESSION, body and json.dumps(body))
        response = connection.getresponse()
        if response.status >= 300:
            raise OSError(response.read())
        return json.loads(response.read() or "{}")


def now():
    return time.clock_gettime(time.CLOCK_BOOTTIME)


def work(shards, until):
    for _ in range(3):
        time.sleep(0.05)
        journal.write(shards, "job", lambda: now() < until)


shards, until = [], 0
while True:
    try:
        asked = now()  # before the request
        owned = sidecar("GET")
        shards, until = owned["shards"], asked + owned["holdsMs"] / 1000
        if owned["stop"]:  # no work on them is in progress here
            sidecar("POST", {"answer": owned["answer"], "stopped": owned["stop"]})
    except (OSError, http.client.HTTPException) as error:
        print(error, file=sys.stderr)  # the last answer holds until its end
    work(shards, until)
