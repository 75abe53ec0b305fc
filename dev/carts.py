"""The drill's service without the SDK. Usage: carts.py CELL JOURNAL OVERRUN. File descriptor 3 is its listener.

All cells append to one journal, which has no fence. So only the guards keep two writers apart, and the journal shows whether they did.
OVERRUN is for how many seconds a slow handler ignores its deadline: 0, unless the drill plants that fault.
"""
from __future__ import annotations

import fcntl
import http.server
import json
import socket
import sys
import time
import urllib.parse
from typing import Any

CELL, JOURNAL, OVERRUN = sys.argv[1], sys.argv[2], float(sys.argv[3])
# The clock of all records (system.SinceBoot in Go). macOS has no CLOCK_BOOTTIME.
CLOCK: int = getattr(time, "CLOCK_BOOTTIME", time.CLOCK_MONOTONIC_RAW)


def write(entry: dict[str, object], deadline: float) -> bool:
    """Appends an entry unless the deadline has passed. The lock makes the check and the write one step."""
    with open(JOURNAL, "a") as journal:
        fcntl.flock(journal, fcntl.LOCK_EX)
        at = time.clock_gettime_ns(CLOCK)
        if time.time() >= deadline:
            return False
        journal.write(json.dumps({"at": at, "cell": CELL, **entry}) + "\n")
        return True


class Carts(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def answer(self, status: int) -> None:
        self.send_response_only(status)
        self.send_header("content-length", "0")
        self.end_headers()

    def do_GET(self) -> None:
        self.answer(200)

    def do_POST(self) -> None:
        url = urllib.parse.urlsplit(self.path)
        entry: dict[str, object] = {"shard": int(self.headers["x-pentad-shard"]), "id": urllib.parse.parse_qs(url.query)["id"][0]}
        deadline = int(self.headers["x-pentad-deadline"]) / 1000
        written = write(entry, deadline)
        # This is the worst that a handler may do: it writes until its deadline, also after its caller has left.
        while url.path == "/carts/slowly" and write({**entry, "again": True}, deadline + OVERRUN):
            time.sleep(0.05)
        self.answer(200 if written else 504)


class Server(http.server.ThreadingHTTPServer):
    def handle_error(self, request: Any, address: Any) -> None:
        if not isinstance(sys.exc_info()[1], ConnectionError):  # callers may leave
            super().handle_error(request, address)


server = Server(("127.0.0.1", 0), Carts, bind_and_activate=False)
server.socket.close()
server.socket = socket.socket(fileno=3)
server.serve_forever()
