# SPDX-License-Identifier: MIT
"""client_commands.py -- runs decree's client commands: to their end, in the background, or on a terminal."""
import os
import select
import subprocess
import termios

from nodes import DECREE, WITH_PARENT

# These timeouts are longer than any wait in the tests, so no test can pass because a command has timed out.
TIMEOUTS = ["--command-timeout=60s", "--dial-timeout=60s"]
SECONDS = 40


def environment(variables):
    return {name: value for name, value in os.environ.items() if not name.startswith(("DECREE_", "ETCDCTL_"))} | variables


class Commands:
    """A program with options that precede each command."""

    def __init__(self, *options, program=DECREE):
        self.line = [program, *TIMEOUTS, *options]

    def __call__(self, *words, expect=0, stdin=b"", **variables):
        """Runs without a terminal. Returns stdout, or stderr if a failure is expected."""
        done = subprocess.run([*self.line, *words], input=stdin, capture_output=True, env=environment(variables),
                              timeout=SECONDS, start_new_session=True)
        assert done.returncode == expect, (words, done.stdout, done.stderr)
        return (done.stderr if expect else done.stdout).decode()

    def start(self, *words):
        return Running([*self.line, *words])

    def in_shell(self, script):
        """The script calls the program as "$@"."""
        return Running(["sh", "-c", script, "sh", *self.line])


class Running:
    """A process on a terminal of its own."""

    def __init__(self, line):
        self.master, self.slave = os.openpty()
        self.process = subprocess.Popen([*WITH_PARENT, "setsid", "--ctty", *line], env=environment({}),
                                        stdin=self.slave, stdout=self.slave, stderr=self.slave)
        self.screen, self.seen = "", 0

    def __enter__(self):
        return self

    def __exit__(self, *error):
        self.process.kill()
        self.process.wait()
        os.close(self.master)
        os.close(self.slave)

    def read(self, seconds):
        is_ready = select.select([self.master], [], [], seconds)[0]
        if is_ready:
            self.screen += os.read(self.master, 65536).decode().replace("\r", "")
        return is_ready

    def expect(self, text):
        while text not in self.screen[self.seen:]:
            assert self.read(SECONDS), (text, self.screen)
        self.seen = self.screen.index(text, self.seen) + len(text)

    def answer(self, prompt, keys):
        self.expect(prompt)
        os.write(self.master, keys.encode())

    def echoes(self):
        return bool(termios.tcgetattr(self.master)[3] & termios.ECHO)

    def wait(self):
        return self.process.wait(SECONDS)
