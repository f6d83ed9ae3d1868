"""An application with roles. Usage: application.py db|app|client [SWITCH,...]

The database on n1 keeps sets. Each service passes requests on, and needs a subscription to the database for that.
  gives-up       a service never subscribes a second time
  hangs-if-idle  the same, but only if it was idle when it lost the database
  no-keepalive   a service does not notice that the host of the database has lost power
  needs-n2       all services depend on that of n2
  exits          a service exits when it loses the database
  loops          after such an exit, the service exits again 11 s after each start
  segfaults      such an exit is a crash
  lags           the database shows each element a second late
  stops-showing  after a restart, the database shows no new element until the next one
  catches-up     the same, but it shows those of its first five seconds at the end of these
  erases         the database erases its log at SIGTERM
  ignores        the database ignores SIGTERM
  buffers        the database writes its log only at SIGTERM, and takes two seconds for that
  aborts         the database crashes at SIGTERM
  needs-speed    the database crashes after a sync of a second
  clogs          a service has TCP_USER_TIMEOUT, and sends data that the database never reads
"""

import json
import math
import os
import signal
import socket
import sys
import threading
import time
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

PORT = 8080
SUBSCRIPTION_PORT = 8081
SWITCHES = set(sys.argv[-1].split(","))

Elements = list[str] | None
Perform = Callable[[str, str | None], Elements]


def call(host: str, key: str, element: str | None) -> Elements:
    with socket.create_connection((host, PORT), timeout=0.8) as connection:
        connection.sendall(json.dumps([key, element]).encode() + b"\n")
        reply: Elements = json.loads(connection.makefile().readline())
    return reply


def serve(perform: Perform) -> None:
    def answer(connection: socket.socket) -> None:
        with connection, suppress(OSError, ValueError):
            reply = perform(*json.loads(connection.makefile().readline()))
            connection.sendall(json.dumps(reply).encode() + b"\n")

    listener = socket.create_server(("", PORT))
    while True:
        threading.Thread(target=answer, args=[listener.accept()[0]], daemon=True).start()


class Database:
    def __init__(self) -> None:
        self.lock = threading.Lock()
        self.lag_s = 1.0 if "lags" in SWITCHES else 0.0
        self.catch_up_at = time.monotonic() + (5 if "catches-up" in SWITCHES else 0)
        if SWITCHES & {"stops-showing", "catches-up"} and Path("log").exists():
            self.lag_s = math.inf
        self.log = os.open("log", os.O_CREAT | os.O_WRONLY | os.O_APPEND)
        self.unsaved = ""
        self.save()
        os.fsync(os.open(".", os.O_RDONLY))
        # For each key and element, the time from which reads show it.
        self.shown_from: dict[tuple[str, str], float] = {}
        for line in Path("log").read_text(errors="replace").splitlines():
            with suppress(ValueError, TypeError):
                key, element = json.loads(line)
                self.shown_from[key, element] = 0
        # The kernel accepts the subscriptions, and closes them with this process.
        self.subscriptions = socket.create_server(("", SUBSCRIPTION_PORT), backlog=1000)
        signal.signal(signal.SIGTERM, signal.SIG_IGN if "ignores" in SWITCHES else self.stop)

    def perform(self, key: str, element: str | None) -> Elements:
        with self.lock:
            now = time.monotonic()
            if element is None:
                return [name for (of, name), since in self.shown_from.items() if of == key and since <= now] or None
            self.unsaved += f"\n{json.dumps([key, element])}\n"
            if "buffers" not in SWITCHES:
                self.save()
            self.shown_from[key, element] = self.catch_up_at if now < self.catch_up_at else now + self.lag_s
            return None

    def save(self) -> None:
        os.write(self.log, self.unsaved.encode())
        started = time.monotonic()
        os.fsync(self.log)
        if "needs-speed" in SWITCHES and time.monotonic() - started > 1:
            os.abort()
        self.unsaved = ""

    def stop(self, *_: object) -> None:
        with self.lock:
            if "aborts" in SWITCHES:
                os.abort()
            if "buffers" in SWITCHES:
                time.sleep(2)
                self.save()
            if "erases" in SWITCHES:
                os.ftruncate(self.log, 0)
            os._exit(0)


class Service:
    def __init__(self) -> None:
        # The start of the database to which it has subscribed.
        self.subscribed_to: Elements = None
        self.requested_at = time.monotonic()
        threading.Thread(target=self.subscribe, daemon=True).start()
        if "loops" in SWITCHES and Path("has-exited").exists():
            threading.Timer(11, os._exit, [1]).start()

    def perform(self, key: str, element: str | None) -> Elements:
        self.requested_at = time.monotonic()
        if "needs-n2" in SWITCHES and socket.gethostname() != "n2":
            return call("n2", key, element)
        if call("n1", "start", None) != self.subscribed_to:
            raise OSError("no subscription")
        return call("n1", key, element)

    def subscribe(self) -> None:
        while self.subscribed_to is None or "gives-up" not in SWITCHES:
            with suppress(OSError, ValueError), socket.create_connection(("n1", SUBSCRIPTION_PORT), 1) as connection:
                connection.settimeout(None)
                connection.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, "no-keepalive" not in SWITCHES)
                for option in socket.TCP_KEEPIDLE, socket.TCP_KEEPINTVL, socket.TCP_KEEPCNT:
                    connection.setsockopt(socket.IPPROTO_TCP, option, 2)
                self.subscribed_to = call("n1", "start", None)
                if "clogs" in SWITCHES:
                    connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_USER_TIMEOUT, 100)
                    connection.sendall(bytes(32 << 20))
                connection.recv(1)
            if self.subscribed_to and "hangs-if-idle" in SWITCHES and time.monotonic() - self.requested_at > 1.4:
                return
            if self.subscribed_to is not None and "segfaults" in SWITCHES:
                os.kill(os.getpid(), signal.SIGSEGV)
            if self.subscribed_to is not None and SWITCHES & {"exits", "loops"}:
                Path("has-exited").touch()
                os._exit(1)
            time.sleep(0.5)


def run_client() -> None:
    for request in map(json.loads, sys.stdin):
        key, element = request["value"]
        try:
            if os.environ["WORKLOAD"] == "counter":
                count = len(call(os.environ["NODE"], key, element and os.urandom(8).hex()) or [])
                request.update(type="ok", value=[key, element or count or None])
            else:
                found = call(os.environ["NODE"], key, element)
                request.update(type="ok", value=[key, element or found])
        except (OSError, ValueError) as error:
            request.update(type="info", error=str(error))
        print(json.dumps(request), flush=True)


if sys.argv[1] == "client":
    run_client()
elif sys.argv[1] == "app":
    serve(Service().perform)
else:
    database = Database()
    database.shown_from["start", os.urandom(8).hex()] = 0
    serve(database.perform)
