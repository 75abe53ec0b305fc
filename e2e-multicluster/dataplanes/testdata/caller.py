# Makes a call for each line "SERVICE SHARD" of the input. It prints "0 INSTANCE", or the status code and the message.
import functools
import os
import sys

import grpc
import grpc.experimental


@functools.cache
def connect(service):
    if os.getenv("XDS_CREDENTIALS"):
        plaintext = grpc.experimental.insecure_channel_credentials()
        channel = grpc.secure_channel("xds:///" + service, grpc.xds_channel_credentials(plaintext))
    else:
        channel = grpc.insecure_channel("xds:///" + service)
    check = channel.unary_unary("/grpc.health.v1.Health/Check")
    return check


for line in sys.stdin:
    service, shard = line.split()
    check, request = connect(service), b""
    try:
        response, call = check.with_call(request, metadata=[("x-pentad-shard", shard)], timeout=60)
        print(0, dict(call.initial_metadata())["instance"], flush=True)
    except grpc.RpcError as error:
        print(error.code().value[0], error.details().replace("\n", " "), flush=True)
