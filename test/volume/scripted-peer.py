# Plays one side of scripted conversations over TCP, with the kernel's own calls, and reports what it has seen.
#   scripted-peer.py SCRIPTS serve PORT        prints "seen ROUTE NUMBER JSON" for each connection
#   scripted-peer.py SCRIPTS call HOST PORT    prints the same for the client's side; the route is HOST
import fcntl, json, random, socket, struct, sys, termios, threading, time, zlib
from concurrent.futures import ThreadPoolExecutor

TIMEOUT = 30
HEADER_BYTES = 32
printing = threading.Lock()


class Side:
    def __init__(self, connection):
        self.connection = connection
        self.was_reset = False
        connection.settimeout(TIMEOUT)

    def send(self, size):
        self.connection.sendall(random.Random(size).randbytes(size))

    def receive(self, size):
        """Reads up to `size` bytes, or to the end of the stream."""
        count = checksum = 0
        outcome = "open"
        try:
            while count < size and outcome == "open":
                piece = self.connection.recv(min(65536, size - count))
                count, checksum = count + len(piece), zlib.crc32(piece, checksum)
                # The kernel reports a reset only once, even if that was to a write.
                if not piece: outcome = "reset" if self.was_reset else "ended"
        except ConnectionResetError:
            outcome = "reset"
        return f"{count} bytes, checksum {checksum}, {outcome}"

    def exchange(self, size):
        sender = threading.Thread(target=self.send, args=[size])
        sender.start()
        seen = self.receive(size)
        sender.join()
        return seen

    def flood(self, size):
        """Sends pieces of this size until that fails."""
        deadline = time.monotonic() + TIMEOUT
        try:
            while time.monotonic() < deadline:
                self.connection.sendall(bytes(size))
                time.sleep(0.002)
        except (ConnectionResetError, BrokenPipeError) as error:
            self.was_reset = isinstance(error, ConnectionResetError)
            return "broken"
        return "never broken"

    def pause(self, ms):
        time.sleep(ms / 1000)

    def write(self):
        with open("written", "a") as file: file.write(".")

    def shut(self):
        self.connection.shutdown(socket.SHUT_WR)

    def reset(self):
        # A reset discards what is not acknowledged, which would leave the outcome to chance.
        while struct.unpack("i", fcntl.ioctl(self.connection, termios.TIOCOUTQ, bytes(4)))[0] > 0: time.sleep(0.002)
        self.connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))


def play(connection, route, number, role):
    seen = []
    with connection:
        side = Side(connection)
        for name, *values in scripts[number][role]:
            try:
                seen.append(getattr(side, name)(*values))
            except OSError as error:
                seen.append(f"{name}: {error!r}")
    with printing: print("seen", route, number, json.dumps([each for each in seen if each]), flush=True)


def answer(connection):
    header = connection.recv(HEADER_BYTES, socket.MSG_WAITALL).decode().split()
    if header: play(connection, header[0], int(header[1]), "server")
    else: connection.close()


def call(number):
    connection = socket.create_connection((place[0], int(place[1])))
    connection.sendall(f"{place[0]} {number}".ljust(HEADER_BYTES).encode())
    play(connection, place[0], number, "client")


_, path, mode, *place = sys.argv
scripts = json.load(open(path))
if mode == "call":
    with ThreadPoolExecutor(8) as pool: list(pool.map(call, range(len(scripts))))
else:
    server = socket.create_server(("127.0.0.1", int(place[0])))
    while True: threading.Thread(target=answer, args=[server.accept()[0]]).start()
