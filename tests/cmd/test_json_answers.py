# SPDX-License-Identifier: MIT
"""test_json_answers.py DECREE ANSWERS -- checks each byte of the JSON from the commands with -w json, and from the gateway.

ANSWERS has questions, each followed by its answer: `$ COMMAND`, `$ COMMAND <<< INPUT`, `$ COMMAND &` for a command that is
stopped after its first line, `POST PATH BODY` and `GET PATH`. One new server of one member answers all of them in turn. Names
stand for what differs from run to run, such as ports and random ids. --rewrite as the last argument writes the file anew.
"""
import http.client
import json
import os
import re
import shlex
import subprocess
import sys
import tempfile

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), os.pardir))
from ports import free_ports

DECREE, ANSWERS = os.path.abspath(sys.argv[1]), os.path.abspath(sys.argv[2])
TIMEOUT = 60
CHANGING = ["hash", "took", "dbSize", "dbSizeInUse", "journalSize",
            "raftIndex", "raftAppliedIndex", "sha256", "totalSize", "ttl", "lease"]


class Server:
    def __init__(self, folder):
        self.folder, (self.clients, self.peers) = folder, free_ports(2)
        with open(os.path.join(folder, "log"), "wb") as log:
            self.process = subprocess.Popen(
                [DECREE, "serve", "--listen", f"127.0.0.1:{self.clients}", "--cluster", f"n1=127.0.0.1:{self.peers}"], cwd=folder,
                stdout=subprocess.PIPE, stderr=log)
        assert self.process.stdout.readline().startswith(b"ready ")
        self.lease = "0"
        self.header = json.loads(self.ask("POST", "/v3/maintenance/status", "{}").removeprefix("200 "))["header"]

    def close(self):
        self.process.kill()
        self.process.wait()
        self.process.stdout.close()

    def plain(self, answer):
        """Returns the answer with placeholders for the parts that differ from run to run."""
        answer = answer.replace(self.header["cluster_id"], "CLUSTER").replace(self.header["member_id"], "MEMBER")
        if self.lease != "0":
            answer = answer.replace(str(int(self.lease, 16)), "LEASE")
        answer = re.sub(rf"\b{self.peers}\b", "PEERS", re.sub(rf"\b{self.clients}\b", "CLIENTS", answer))
        # hides the keys under e/ (in base64), which the election has made
        answer = re.sub(r'"key":"ZS[89][\w+/]+=*', '"key":"_', answer)
        return re.sub(rf'"({"|".join(CHANGING)})":("?)[\w.-]+', r'"\1":\2_', answer)

    def run(self, line, data):
        """Returns the output of a command, or its exit status if it fails."""
        words = [DECREE, *(word.replace("LEASE", self.lease) for word in shlex.split(line) if word != "&")]
        with subprocess.Popen(words, cwd=self.folder, env=dict(os.environ, DECREE_ENDPOINTS=f"127.0.0.1:{self.clients}"),
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True) as process:
            if line.endswith(" &"):  # such a command keeps running after its first line
                answer = process.stdout.readline()
                process.terminate()
                return answer
            answer = process.communicate(data, TIMEOUT)[0]
        return answer if process.returncode == 0 else f"{answer}exit status {process.returncode}\n"

    def ask(self, method, path, body):
        connection = http.client.HTTPConnection("127.0.0.1", self.clients, timeout=TIMEOUT)
        connection.request(method, path, body or None)
        response = connection.getresponse()
        answer = response.read().decode()
        connection.close()
        return f"{response.status} {answer}\n"

    def answer(self, question):
        kind, _, rest = question.partition(" ")
        if kind != "$":
            return self.ask(kind, *(rest.split(" ", 1) + [""])[:2])
        command, _, data = rest.partition(" <<< ")
        answer = self.run(command, data.replace("\\n", "\n"))
        if command.startswith("lease grant"):
            self.lease = f'{int(re.search(r"ID.:([0-9]+)", answer).group(1)):016x}'
        return answer


def main():
    with open(ANSWERS, encoding="utf-8") as file:
        expected = file.read()
    questions = re.findall(r"^(?:\$|GET|POST) .*$", expected, re.MULTILINE)
    with tempfile.TemporaryDirectory() as folder:
        server = Server(folder)
        try:
            found = "".join(f"{question}\n{server.plain(server.answer(question))}" for question in questions)
        finally:
            server.close()
    if "--rewrite" in sys.argv:
        with open(ANSWERS, "w", encoding="utf-8") as file:
            file.write(found)
    elif found != expected:
        import difflib
        sys.exit("".join(difflib.unified_diff(expected.splitlines(True), found.splitlines(True), "expected", "answered")))


if __name__ == "__main__":
    main()
