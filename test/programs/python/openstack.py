"""Uses one member through etcd3gw and tooz, and checks the results through another one."""

import time
from urllib.parse import urlsplit

import etcd3gw
from tooz import coordination

from calls import serve

# Longer than any fault, so that locks and memberships must survive it.
TTL = 120
GROUP = b"workers"


def connect(endpoint):
    address = urlsplit(f"//{endpoint}")
    return etcd3gw.client(host=address.hostname, port=address.port, timeout=30)


def coordinate(endpoint, name):
    url = f"etcd3+http://{endpoint}?timeout=10&lock_timeout={TTL}&membership_timeout={TTL}"
    coordinator = coordination.get_coordinator(url, name)
    coordinator.start()
    return coordinator


class Steps:
    def connect(self, own, other):
        self.client, self.other = connect(own), connect(other)
        self.holder, self.rival = coordinate(own, b"holder"), coordinate(other, b"rival")
        assert len(self.client.members()) == 3

    def use_keys(self):
        client = self.client
        assert client.create("keys/a", "1")
        assert not client.create("keys/a", "2")
        assert client.replace("keys/a", "1", "3")
        assert not client.replace("keys/a", "1", "4")
        client.put("keys/b", b"\xff\x00")
        found = self.other.get_prefix("keys/", sort_order="descend", sort_target="key")
        assert [value for value, _ in found] == [b"\xff\x00", b"3"], found
        assert client.delete_prefix("keys/")
        assert self.other.get("keys/a") == []

    def use_leases(self):
        """etcd3gw sends the ids of leases as JSON numbers, and they are too large for a double."""
        lease = self.client.lease(TTL)
        self.client.put("leased", "1", lease=lease)
        assert lease.keys() == [b"leased"]
        assert lease.refresh() == TTL
        assert 0 < lease.ttl() <= TTL
        lease.revoke()
        assert self.other.get("leased") == []
        assert lease.refresh() == -1

        assert self.client.lock("abandoned", ttl=2).acquire()
        while self.other.get("/locks/abandoned"):
            time.sleep(0.2)
        assert self.other.lock("abandoned").acquire()

    def watch(self):
        """Starts after the last event that was received."""
        self.events, _ = self.client.watch_prefix("watched/", start_revision=getattr(self, "seen", 0) + 1)

    def write(self, name):
        """etcd3gw takes each HTTP chunk for one response, however small or large it is."""
        self.written = [(f"watched/{name}/{size}".encode(), b"x" * size) for size in (1, 2, 3, 200_000, 4)]
        for key, value in self.written:
            self.other.put(key, value)

    def receive(self):
        for key, value in self.written:
            kv = next(self.events)["kv"]
            assert (kv["key"], kv["value"]) == (key, value), kv["key"]
            self.seen = int(kv["mod_revision"])

    def join_and_lock(self):
        self.holder.create_group(GROUP).get()
        self.holder.join_group(GROUP, {"role": "holder"}).get()
        self.rival.join_group(GROUP).get()
        self.lock = self.holder.get_lock(b"job")
        assert self.lock.acquire(blocking=False)

    def heartbeat(self):
        self.holder.heartbeat()
        self.rival.heartbeat()
        assert self.lock.heartbeat()

    def miss_heartbeat(self):
        try:
            self.holder.heartbeat()
        except (etcd3gw.exceptions.ConnectionFailedError, etcd3gw.exceptions.ConnectionTimeoutError):
            return
        raise AssertionError("the holder does not use the member that is gone")

    def still_holds(self):
        assert self.rival.get_members(GROUP).get() == {b"holder", b"rival"}
        assert self.rival.get_member_capabilities(GROUP, b"holder").get() == {"role": "holder"}
        assert not self.rival.get_lock(b"job").acquire(blocking=False)

    def leave_and_unlock(self):
        assert self.lock.release()
        self.holder.leave_group(GROUP).get()
        assert self.rival.get_lock(b"job").acquire(blocking=False)
        assert self.rival.get_members(GROUP).get() == {b"rival"}


serve(Steps())
