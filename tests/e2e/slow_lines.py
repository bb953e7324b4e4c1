# SPDX-License-Identifier: MIT
"""slow_lines.py -- members that reach each other over lines of a bounded speed: one to each, shared by all who talk to it.

    member --TCP--> Line, so many bytes a second, in turn --TCP--> member

Each connection gets its turn after a piece of another one, as on a router that is fair, and next to nothing waits on the way:
what is too much waits at the sender. A line can also lose all that a connection carries, and still acknowledge it, as a proxy
before a firewall does.
"""
import asyncio
import socket
import threading

PIECE_BYTES = 8192
LATE_S = 0.2  # what wakes so late on a busy machine is made up for: the line is as fast as it says


class Line:
    """Listens on one port and forwards to another."""

    def __init__(self, port, to_port, bytes_per_second):
        self.port = port
        self.to_port = to_port
        self.bytes_per_second = bytes_per_second
        self.turn = asyncio.Lock()
        self.free_at = 0.0  # by the loop's clock: when what it has taken has left
        self.working = set()  # the connections that lose nothing
        self.piece_bytes_max = PIECE_BYTES  # a larger piece is lost, and so is the rest of its connection

    async def open(self):
        self.listener = listener = socket.socket()
        listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        listener.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4 * PIECE_BYTES)
        listener.bind(("127.0.0.1", self.port))
        await asyncio.start_server(self.carry, sock=listener, limit=PIECE_BYTES)

    async def carry(self, reader, writer):
        try:
            back, forth = await asyncio.open_connection("127.0.0.1", self.to_port)
        except OSError:
            writer.close()
            return
        self.working.add(reader)
        await asyncio.wait({asyncio.create_task(self.pour(reader, forth, reader)),
                            asyncio.create_task(self.pour(back, writer, reader))})

    async def pour(self, reader, writer, connection):
        is_slow = reader is connection
        try:
            while piece := await reader.read(PIECE_BYTES):
                if len(piece) > self.piece_bytes_max:
                    self.working.discard(connection)
                if connection not in self.working:
                    continue
                if is_slow:
                    async with self.turn:
                        loop, has_left = asyncio.get_running_loop(), asyncio.Event()
                        self.free_at = max(self.free_at, loop.time() - LATE_S) + len(piece) / self.bytes_per_second
                        loop.call_at(self.free_at, has_left.set)
                        await has_left.wait()
                writer.write(piece)
                await writer.drain()
        except OSError:
            pass
        finally:
            writer.close()


class Lines:
    def __init__(self, ports, bytes_per_second):
        """ports: where to listen, and where to forward to, of each."""
        self.loop = asyncio.new_event_loop()
        self.thread = threading.Thread(target=self.loop.run_forever, daemon=True)
        self.thread.start()
        self.run(self.open_all(ports, bytes_per_second))

    def run(self, coroutine):
        return asyncio.run_coroutine_threadsafe(coroutine, self.loop).result(20)

    async def open_all(self, ports, bytes_per_second):
        self.all = [Line(port, to_port, bytes_per_second) for port, to_port in ports]
        for line in self.all:
            await line.open()

    def forget(self):
        """The present connections lose everything from now on; new ones are carried."""
        for line in self.all:
            line.working = set()

    def lose_pieces_above(self, size=PIECE_BYTES):
        for line in self.all:
            line.piece_bytes_max = size

    def cut(self):
        """Ends the connections; new ones are carried."""
        async def cancel():
            tasks = asyncio.all_tasks() - {asyncio.current_task()}
            for task in tasks:
                task.cancel()
            await asyncio.gather(*tasks, return_exceptions=True)
        self.run(cancel())

    def close(self):
        self.cut()
        self.loop.call_soon_threadsafe(self.loop.stop)
        self.thread.join(20)
