"""A service without the SDK. Usage: orders.py HTTP-ADDRESS GRPC-ADDRESS. The last segment of a path says how the handler behaves."""
import concurrent.futures
import http.server
import socketserver
import sys
import time

import grpc

import journal


def place(headers, how):
    deadline = int(headers["x-pentad-deadline"]) / 1000
    shards = [headers["x-pentad-shard"]]

    def in_time():
        return time.time() < deadline or how == "linger-forever"

    written = journal.write(shards, how, in_time)
    while how.startswith("linger") and journal.write(shards, how, in_time):  # the worst that a handler may do
        time.sleep(0.02)
    return written


class HTTP(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def begin(self, status, headers):
        self.send_response_only(status)
        for name, value in headers.items():
            self.send_header(name, value)
        self.end_headers()

    def answer(self, status, text, headers=None):
        self.begin(status, {"content-length": len(text), **(headers or {})})
        if self.command != "HEAD":
            self.wfile.write(text.encode())

    def serve(self):
        size = len(self.rfile.read(int(self.headers.get("content-length", 0))))
        how = self.path.rsplit("/", 1)[1]
        if self.headers["upgrade"]:
            self.begin(101, {"connection": "upgrade", "upgrade": "websocket"})
            for line in self.rfile:
                self.wfile.write(line)
        elif how == "events":
            self.begin(200, {"content-type": "text/event-stream", "connection": "close"})
            self.rfile.read()  # until Envoy closes the connection
        elif "x-pentad-deadline" not in self.headers:
            self.answer(200, "read")
        elif how == "pass-on":
            self.answer(421, "passed on", {"x-pentad-reason": "WRONG_CELL", "x-pentad-cell": "rz02.hz-a"})
        elif how == "linger-streaming":
            self.begin(200, {"connection": "close"})
            place(self.headers, how)
        elif how == "linger-timed-out":
            self.answer(504, "", {"connection": "close"})
            place(self.headers, how)
        else:
            self.answer(200 if place(self.headers, how) else 504, f"{journal.UNIT} {size}")

    do_GET = do_HEAD = do_POST = do_DELETE = do_OPTIONS = serve


class GRPC(grpc.GenericRpcHandler):
    def service(self, call):
        def handle(requests, context):
            context.send_initial_metadata([])
            for _ in requests:
                if not call.method.endswith("/Get"):
                    place(dict(call.invocation_metadata), call.method.rsplit("/", 1)[1])
                yield b"\n\x04" + journal.UNIT.encode()  # a StringValue

        return grpc.stream_stream_rpc_method_handler(handle)


server = grpc.server(concurrent.futures.ThreadPoolExecutor(64), [GRPC()])
server.add_insecure_port(sys.argv[2])
server.start()
host, port = sys.argv[1].split(":")
# HTTPServer would look up the name of the address.
socketserver.ThreadingTCPServer.request_queue_size = 128
socketserver.ThreadingTCPServer((host, int(port)), HTTP).serve_forever()
