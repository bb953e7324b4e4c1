# SPDX-License-Identifier: MIT
"""Keeps the package's log lines from waiting for a stream that nobody reads, because most come from a node's loop thread."""
import ctypes
import logging
import os
from collections.abc import Iterator
from typing import Any

POLLOUT = 4
# gevent and eventlet replace the poll() of Python.
poll = ctypes.PyDLL(None).poll


class PollEntry(ctypes.Structure):
    _fields_ = [("fd", ctypes.c_int), ("events", ctypes.c_short), ("revents", ctypes.c_short)]


def is_full(handler: Any) -> bool:
    try:
        entry = PollEntry(handler.stream.fileno(), POLLOUT)
    except (AttributeError, OSError, TypeError, ValueError):  # The handler has no descriptor.
        return False
    return bool(entry.fd >= 0 and poll(ctypes.byref(entry), ctypes.c_ulong(1), 0) == 0)


def handlers_of(logger: logging.Logger | None) -> Iterator[logging.Handler]:
    while logger is not None:
        yield from logger.handlers
        logger = logger.parent if logger.propagate else None


class SkipFullStreams(logging.Filter):
    """Gives a line only to the handlers that have room. It counts what the others lose, and logs that when all have room."""

    def __init__(self, logger: logging.Logger) -> None:
        super().__init__()
        self._logger, self._dropped = logger, 0

    def filter(self, record: logging.LogRecord) -> bool:
        if os.path.dirname(record.pathname) != os.path.dirname(is_full.__code__.co_filename):
            return True
        every: list[Any] = list(handlers_of(self._logger)) or [logging.lastResort or logging.NullHandler()]
        handlers = [handler for handler in every if record.levelno >= handler.level]
        if self._dropped > 0 and not any(map(is_full, every)):
            count, self._dropped = self._dropped, 0
            self._logger.warning("log_lines_dropped count=%d", count)
        free = [handler for handler in handlers if not is_full(handler)]
        if len(free) == len(handlers):
            return True
        self._dropped += 1
        for handler in free:
            handler.handle(record)
        return False


def skip_full_streams(logger: Any) -> None:
    while isinstance(logger, logging.LoggerAdapter):
        logger = logger.logger
    if not any(isinstance(each, SkipFullStreams) for each in logger.filters):
        logger.addFilter(SkipFullStreams(logger))
