# SPDX-License-Identifier: MIT
"""test_lifetime.py -- closing, garbage, signals, forks and the interpreter's exit."""
import gc
import resource
import signal
import threading
import weakref
from concurrent.futures import ThreadPoolExecutor

import pytest

import decree
from bed import FORKS_WITH_THREADS, WAIT, Counter, run_python
from decree._waiting import Deadline


def test_close_races_with_calls():
    def repeat(call):
        started.wait(WAIT)
        with pytest.raises((decree.ClosedError, decree.LostError)):
            while True:
                call()
        log.close()
        with pytest.raises(decree.ClosedError):
            call()

    with ThreadPoolExecutor(5) as pool:
        for _ in range(5):
            with decree.Log() as log:
                started = threading.Barrier(6)
                ends = pool.map(repeat, [log.members, log.read, log.sync, lambda: log.append(b""),
                                         lambda: log.registers.set(b"k", b"")], timeout=WAIT)
                started.wait(WAIT)
                log.append(b"")
            list(ends)


def test_a_running_call_delays_the_close(node):
    def interrupted_call():
        node.close()  # as a signal handler would
        with pytest.raises(TimeoutError):
            node.wait_closed(0.05)

    node._session.call(interrupted_call)
    node.wait_closed(WAIT)


def test_a_forgotten_node_is_collected_on_its_own_thread(tmp_path):
    nodes, sent = [decree.Node(Counter(), data_dir=tmp_path, without_digest=True, hub=decree.Hub())], threading.Event()
    closed = nodes[0]._session.closed
    with pytest.warns(ResourceWarning, match="unclosed <Node"):
        future = nodes[0].read_async(lambda _: (sent.wait(WAIT), nodes.clear(), gc.collect()))
        sent.set()
        future.result(WAIT)
    closed.wait(Deadline(WAIT))
    decree.Node(Counter(), data_dir=tmp_path, without_digest=True).close()


def test_callbacks_live_as_long_as_the_node_and_no_longer():
    before = set(threading.enumerate())
    with decree.Node(Counter()) as node:
        keeper, = (thread for thread in set(threading.enumerate()) - before if thread.name == "decree-keeper")
        gc.collect()
        assert node.propose(b"1") == 1
    machine = weakref.ref(node.machine)
    del node
    keeper.join(WAIT)
    gc.collect()
    assert machine() is None


def test_the_loop_thread_has_one_state_until_the_close(node):
    local = threading.local()
    node.read(lambda _: setattr(local, "value", Counter()))
    value = node.read(lambda _: weakref.ref(local.value))
    node.close()
    assert value() is None


def test_ctrl_c_interrupts_each_wait(on_hub):
    log, released = decree.Log(**on_hub), threading.Event()
    former = signal.signal(signal.SIGALRM, signal.default_int_handler)
    gc.disable()  # Turn off the collector, because a finalizer that it runs could swallow the exception.
    try:
        for call in (lambda: log.append(b""), lambda: next(log.follow()), log.wait_closed,
                     lambda: decree.Log(on_members=lambda members: released.wait(WAIT))):
            with pytest.raises(KeyboardInterrupt):
                signal.setitimer(signal.ITIMER_REAL, 0.02)
                call()
    finally:
        gc.enable()
        released.set()
        signal.signal(signal.SIGALRM, former)
    assert log.last == 0


def test_no_descriptor_is_left():
    decree.Log().close()
    limits = resource.getrlimit(resource.RLIMIT_NOFILE)
    with pytest.raises(OSError, match="event loop: too many open files"):
        try:
            resource.setrlimit(resource.RLIMIT_NOFILE, (0, limits[1]))
            decree.Log()
        finally:
            resource.setrlimit(resource.RLIMIT_NOFILE, limits)


def test_exit_with_busy_nodes():
    assert run_python("""
        import atexit, threading

        @atexit.register
        def after_decree():
            print(log.append(b"") == 2)

        import decree

        def deliver(origin, message):
            broadcast.send_async(message)

        broadcast, log = decree.Broadcast(deliver, hub=decree.Hub()), decree.Log()
        log.append(b"")
        next(follower := log.follow())
        threading.Thread(target=list, args=[follower], daemon=True).start()
        broadcast.send(b"")
    """) == "True\n"


def test_fork():
    assert run_python("""
        import decree, os, sys

        with decree.Hub() as hub, decree.Log(cluster="a,b", hub=hub) as log:
            future = log.append_async(b"")
            if os.fork() == 0:
                for call in (log.status, log.sync, log.wait_closed, future.result, lambda: decree.Log(hub=hub)):
                    try:
                        call()
                    except decree.MisuseError as error:
                        print("fork()" in str(error))
                with decree.Log() as own:
                    sys.exit(own.append(b"") + 6)
            print(os.waitstatus_to_exitcode(os.wait()[1]))
            with decree.Log(name="b", cluster="a,b", hub=hub):
                print(future.result())
    """, **FORKS_WITH_THREADS).split() == ["True"] * 5 + ["7", "1"]


@pytest.mark.parametrize("trouble", ["os.closerange(0, 3)", "os.dup2(writer, 2)"])
def test_a_closed_or_full_standard_error_holds_nothing(trouble):
    assert run_python(f"""
        import contextlib, io, logging, os, decree
        output, copy, (reader, writer) = os.dup(1), io.StringIO(), os.pipe2(os.O_NONBLOCK)
        with contextlib.suppress(BlockingIOError):
            while True:
                os.write(writer, bytes(4096))
        os.set_blocking(writer, True)
        logging.basicConfig(level=logging.INFO, handlers=[logging.StreamHandler(), logging.StreamHandler(copy)])
        {trouble}
        with decree.Replicated() as cluster:
            decree.Dict(cluster)["a"] = 1
        assert "stopping" in copy.getvalue()
        os.read(reader, 1 << 20)
        decree.Log().close()
        os.write(output, b"%d" % copy.getvalue().count("log_lines_dropped"))
    """) == ("1" if "dup2" in trouble else "0")


def test_a_lack_of_threads_fails_only_what_needs_one(tmp_path):
    run_python(f"""
        import contextlib, itertools, logging, os, threading, warnings, decree
        warnings.simplefilter("ignore", DeprecationWarning)
        logging.disable()
        def start(thread, real=threading.Thread.start):
            if next(starts) in failing:
                raise RuntimeError("can't start new thread")
            real(thread)
        threading.Thread.start = start
        for count in range(10):
            starts, failing = itertools.count(), [count]
            with contextlib.suppress(RuntimeError):
                cluster = decree.Replicated(data_dir={str(tmp_path)!r})
                break
        starts, failing = itertools.count(), [0, 2]
        if os.fork() == 0:
            failing = []
            for _ in range(3):
                with contextlib.suppress(decree.LostError, decree.ClosedError):
                    decree.Dict(cluster)["a"] = 1
            os._exit(0)
        os.wait()
        assert decree.Dict(cluster)["a"] == 1
    """)
