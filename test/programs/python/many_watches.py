"""Many watches through grpcio, each a stream of its own on one connection. The few messages are encoded by hand."""

import asyncio

import grpc

from calls import serve


def varint(number):
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def field(number, value):
    if isinstance(value, int):
        return varint(number << 3) + varint(value)
    return varint(number << 3 | 2) + varint(len(value)) + value


def read_varint(data, at):
    if data[at] < 128:
        return data[at], at + 1
    high, end = read_varint(data, at + 1)
    return high << 7 | data[at] & 127, end


def values_of(message, number):
    """All values of a field. etcd's messages have only integers and bytes."""
    values, at = [], 0
    while at < len(message):
        tag, at = read_varint(message, at)
        value, at = read_varint(message, at)
        if tag & 7 == 2:
            value, at = message[at : at + value], at + value
        if tag >> 3 == number:
            values.append(value)
    return values


CREATE_REQUEST, KEY, START_REVISION = 1, 1, 3
CREATED, EVENTS, KV, MOD_REVISION = 3, 11, 2, 3


async def open_watch(channel, key, revision):
    stream = channel.stream_stream("/etcdserverpb.Watch/Watch")()
    await stream.write(field(CREATE_REQUEST, field(KEY, key.encode()) + field(START_REVISION, revision)))
    assert values_of(await stream.read(), CREATED) == [1]
    return stream


async def receive(stream, revisions):
    received = []
    while len(received) < len(revisions):
        for event in values_of(await stream.read(), EVENTS):
            received += values_of(values_of(event, KV)[0], MOD_REVISION)
    assert received == revisions, f"received {received}, not {revisions}"


async def ends_as_unavailable(stream):
    assert await stream.code() == grpc.StatusCode.UNAVAILABLE, await stream.details()


class Steps:
    def __init__(self):
        self.loop = asyncio.new_event_loop()
        asyncio.set_event_loop(self.loop)

    def all(self, coroutines):
        return self.loop.run_until_complete(asyncio.gather(*coroutines))

    def watch(self, endpoint, count, key, revision):
        self.channel = grpc.aio.insecure_channel(endpoint, [("grpc.enable_http_proxy", 0)])
        self.streams = self.all(open_watch(self.channel, key, revision) for _ in range(count))

    def receive(self, revisions):
        self.all(receive(stream, revisions) for stream in self.streams)

    def all_end(self):
        self.all(ends_as_unavailable(stream) for stream in self.streams)


serve(Steps())
