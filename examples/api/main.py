"""Prints the busiest cell of each window of the job surge, and counts a visit."""

import os
import time
from pathlib import Path

import grpc
from watershed.v1 import state_pb2 as pb
from watershed.v1.state_pb2_grpc import StateServiceStub


def connect():
    endpoint = os.environ["WATERSHED_ENDPOINT"].split(",")[0]
    options = [("grpc.max_receive_message_length", 64 << 20)]
    if not (access := os.environ.get("WATERSHED_ACCESS")):
        return grpc.insecure_channel(endpoint, options)
    credentials = grpc.composite_channel_credentials(
        grpc.ssl_channel_credentials(Path(access, "ca.crt").read_bytes()),
        grpc.access_token_call_credentials(Path(access, "token").read_text().strip()),
    )
    return grpc.secure_channel(endpoint, credentials, options)


def retried(method, request):
    """Sends the same request until it is answered, so a write counts once."""
    for pause in (0.1, 0.5, 1, 2, 4):
        try:
            return method(request, timeout=10)
        except grpc.RpcError as error:
            if error.code() not in (grpc.StatusCode.UNAVAILABLE, grpc.StatusCode.DEADLINE_EXCEEDED):
                raise
            time.sleep(pause)
    return method(request, timeout=10)


with connect() as channel:
    state = StateServiceStub(channel)

    selection = pb.Selection(job="surge", omit_points=True)
    complete = False
    for message in state.Scan(pb.ScanRequest(selection=selection, top=1, by="requests"), timeout=60):
        for row in message.rows.rows:  # the first message has the columns
            print(row.window_start_ms, row.key[0].text, row.values[0].int)
        complete = message.HasField("summary")
    if not complete:
        raise SystemExit("the answer was cut short")

    key = pb.Value(text="home")
    opened = retried(state.OpenSession, pb.OpenSessionRequest(table="visits"))
    write = pb.WriteRequest(table="visits", table_id=opened.table_id, key=key, session=opened.session, sequence=1, increment=1)
    retried(state.Write, write)
    print("visits:", retried(state.GetValue, pb.GetValueRequest(table="visits", key=key)).value.count.int)
