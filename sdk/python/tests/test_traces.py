"""What a collector of OpenTelemetry gets to see of Python tasks."""

import http.server
import io
import threading

import pytest
from waiting import eventually

import raygo

TRACE, SPAN, PARENT, NAME = 1, 2, 4, 5  # fields of a Span


def varint(stream):
    (byte,) = stream.read(1)
    return byte if byte < 128 else byte - 128 + (varint(stream) << 7)


def fields(message):
    """Yield the number and the value of each field of a protobuf message."""
    stream = io.BytesIO(message)
    while stream.tell() < len(message):
        number, kind = divmod(varint(stream), 8)
        yield number, stream.read({1: 8, 5: 4}.get(kind) or varint(stream)) if kind else varint(stream)


@pytest.fixture
def spans(monkeypatch):
    """The spans that have arrived, by name."""
    arrived = {}

    class Collector(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            messages = [self.rfile.read(int(self.headers["Content-Length"]))]
            for inner in (1, 2, 2):  # resource_spans, scope_spans, spans
                messages = [value for message in messages for number, value in fields(message) if number == inner]
            arrived.update({span[NAME].decode(): span for span in map(dict, map(fields, messages))})
            self.send_response(200)
            self.end_headers()

    with http.server.HTTPServer(("127.0.0.1", 0), Collector) as server:
        monkeypatch.setenv("OTEL_EXPORTER_OTLP_ENDPOINT", f"http://127.0.0.1:{server.server_port}")
        threading.Thread(target=server.serve_forever, args=[0.05]).start()
        yield arrived
        server.shutdown()


def test_a_nested_call_is_in_the_trace_of_its_caller(spans, no_session):
    inner = raygo.remote(name="inner")(abs)
    outer = raygo.remote(name="outer")(lambda: raygo.get(inner.remote(-1)))
    assert raygo.get([outer.remote(), inner.options(name="apart").remote(-2)]) == [1, 2]
    eventually(lambda: all(name in spans for name in ("inner", "outer", "apart")))
    assert spans["inner"][TRACE] == spans["outer"][TRACE] != spans["apart"][TRACE]
    assert spans["inner"][PARENT] == spans["outer"][SPAN]
