# SPDX-License-Identifier: MIT
"""test_closed_pipe.py DECREE -- a reader that leaves early, as head does, is no error for any command."""
import os
import re
import signal
import socket
import subprocess
import sys
import tempfile
import unittest

TESTS = os.path.join(os.path.dirname(os.path.abspath(__file__)), os.pardir)
sys.path[:0] = [TESTS, os.path.join(TESTS, "e2e")]
from ports import free_ports
from wait import wait_until

DECREE = os.path.abspath(sys.argv[1])
TIMEOUT = 60
ALONE = ["", "help", "help get", "get --help", "snapshot --help", "--version", "version", "completion bash", "completion zsh",
         "sim --seed 1 --trace", "sim --help", "stopall --dir nothing", "snapshot status saved"]
ASKING = ["put a 1", "get a", "get a -w json", "get a -w fields", "get a -w table", "del b", "compact 2", "txn",
          "lease grant 60", "lease list", "lease timetolive 1", "alarm list -w json", "hash", "status", "endpoint health",
          "endpoint status -w json", "member list", "register set r v", "register get r", "register history r",
          "move-leader n1", "snapshot save other", "watch a --rev 2", "elect e me"]
LOG = '{"selfid": 1, "groups": [{"id": 1, "ip": "127.0.0.1", "port": PORT}], "path": "./log"}'


def wait_for_leader(test, process):
    """Waits until the member leads. That shows that its loop runs, whether or not its output is read."""
    test.assertTrue(any("leader_changed" in line for line in process.stderr))


def ask_synod(test, address):
    answer = subprocess.run([DECREE, "synod", "get", address, "--wait", "--timeout", "60s"], capture_output=True, text=True,
                            timeout=TIMEOUT, check=False)
    test.assertEqual(answer.stdout, "x\n")


def connect(port):
    try:
        return socket.create_connection(("127.0.0.1", int(port)), TIMEOUT)
    except ConnectionRefusedError:
        return None


def ask_process(test, port):
    with wait_until(lambda: connect(port), TIMEOUT, "the process listens") as connection:
        connection.sendall(b"get chatLog\n")
        test.assertNotEqual(connection.recv(100), b"")


SERVING = {"serve --listen 127.0.0.1:0 --cluster n1=127.0.0.1:PORT --data served": (wait_for_leader, None),
           "process --dir run 0 1 PORT": (ask_process, r"(\d+)$"),
           "synod -self=:PORT -path=synod -first=x -timeout=0": (ask_synod, r"-self=(\S+)"),
           "log --log-level info log.json 127.0.0.1:0": (wait_for_leader, None)}


class ClosedPipeTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.temporary = tempfile.TemporaryDirectory()
        cls.folder = cls.temporary.name
        clients, peers, log = free_ports(3)
        with open(os.path.join(cls.folder, "log.json"), "w", encoding="utf-8") as file:
            file.write(LOG.replace("PORT", str(log)))
        cls.environment = dict(os.environ, DECREE_ENDPOINTS=f"127.0.0.1:{clients}", TMPDIR=cls.folder)
        cls.server = subprocess.Popen([DECREE, "serve", "--listen", f"127.0.0.1:{clients}", "--cluster", f"n1=127.0.0.1:{peers}"],
                                      cwd=cls.folder, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
        assert cls.server.stdout.readline().startswith(b"ready ")
        subprocess.run([DECREE, "snapshot", "save", "saved"], cwd=cls.folder, env=cls.environment, check=True,
                       capture_output=True)

    @classmethod
    def tearDownClass(cls):
        cls.server.kill()
        cls.server.wait()
        cls.server.stdout.close()
        cls.temporary.cleanup()

    def start(self, line, reader=None):
        """Starts a command. Its output goes to the descriptor `reader`, or by default to a pipe whose reader has closed
        it."""
        if reader is None:
            left, output = os.pipe()
            os.close(left)
        else:
            output = reader
        words = [word.replace("PORT", str(free_ports(1)[0])) if "PORT" in word else word for word in line.split()]
        process = subprocess.Popen([DECREE, *words], cwd=self.folder, env=self.environment, stdin=subprocess.PIPE, stdout=output,
                                   stderr=subprocess.PIPE, text=True)
        os.close(output)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process

    def test_commands_end_without_a_word(self):
        for line in ALONE + ASKING:
            with self.subTest(line):
                process = self.start(line)
                _, said = process.communicate("\n\nget a\n\n\n", TIMEOUT)
                if line == "":
                    self.assertEqual(process.returncode, 64)
                else:
                    self.assertEqual((process.returncode, said), (-signal.SIGPIPE, ""))

    def test_servers_go_on(self):
        for line in SERVING:
            with self.subTest(line):
                process = self.start(line)
                ask, pattern = SERVING[line]
                ask(self, re.search(pattern, " ".join(process.args)).group(1) if pattern else process)
                process.terminate()
                _, said = process.communicate(timeout=TIMEOUT)
                self.assertEqual(process.returncode, 0, said)
                self.assertNotIn("decree", said)

    def test_a_demonstration_cleans_up(self):
        end, output = os.pipe()
        process = self.start("demo", output)
        with os.fdopen(end) as reader:
            self.assertIn("three nodes start", reader.readline())
        _, said = process.communicate(timeout=TIMEOUT)
        self.assertEqual((process.returncode, said), (0, ""))
        self.assertEqual([name for name in os.listdir(self.folder) if name.startswith("decree-demo")], [])

    def test_a_script_ends(self):
        process = self.start("master --quiet")
        script = "0 start 1 0\n0 msg 1 hello\n-1 waitForAck 1\n0 get chatLog\n0 get chatLog\nexit\n"
        _, said = process.communicate(script, TIMEOUT)
        self.assertEqual((process.returncode, said), (0, ""))


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
