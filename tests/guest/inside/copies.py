# SPDX-License-Identifier: MIT
"""copies.py -- the scene with the backup's units, the node exporter and Prometheus. The timer and the rules are sped up."""
import contextlib
import json
import pathlib
import re
import signal
import subprocess
import urllib.parse
import urllib.request

from host import show
from nodes import DECREE
from system import run
from wait import wait_until

MINUTE_SECONDS = 3
SECONDS = 120 * MINUTE_SECONDS
TIMER = "decree-backup-copy.timer"
ALERT = 'ALERTS{alertname="DecreeBackupCopyFails"}'
REMOTE = "[offsite]\ntype = webdav\nurl = http://127.0.0.1:8080\n"
PROMETHEUS = {"global": {"scrape_interval": f"{MINUTE_SECONDS}s", "evaluation_interval": f"{MINUTE_SECONDS}s"},
              "rule_files": ["alerts.yml"],
              "scrape_configs": [{"job_name": "decree-backup", "static_configs": [{"targets": ["127.0.0.1:9100"]}]}]}


def write(path, text):
    pathlib.Path(path).write_text(text)


def faster(path):
    return re.sub(r"\b(\d+)m(in)?\b", lambda found: f"{int(found[1]) * MINUTE_SECONDS}s", pathlib.Path(path).read_text())


def query(expression):
    address = "http://127.0.0.1:9090/api/v1/query?query=" + urllib.parse.quote(expression)
    with contextlib.suppress(OSError), urllib.request.urlopen(address, timeout=SECONDS) as answer:
        return json.load(answer)["data"]["result"]


def wait_for(expression, what):
    wait_until(lambda: query(expression), SECONDS, what, pause=MINUTE_SECONDS)
    show(f"{what.capitalize()}.")


@contextlib.contextmanager
def server(*words):
    with subprocess.Popen(words, stderr=subprocess.DEVNULL) as process:
        try:
            yield process
        finally:
            process.kill()


@contextlib.contextmanager
def trouble(what):
    """The trouble has begun, and the body ends it."""
    wait_for(ALERT.replace("}", ',alertstate="firing"}'), f"the alert fires while {what}")
    yield
    wait_for(f"absent({ALERT})", "it ends when a copy succeeds")


def check_troubles(storage):
    wait_for(ALERT, "the alert is pending before the first copy")
    run("systemctl", "start", TIMER)
    wait_for(f"absent({ALERT})", "it ends when a copy succeeds")
    storage.send_signal(signal.SIGSTOP)
    with trouble("the storage hangs"):
        storage.send_signal(signal.SIGCONT)
    write("/etc/decree/rclone.conf", "")
    with trouble("each copy fails at once"):
        write("/etc/decree/rclone.conf", REMOTE)
    run("systemctl", "stop", TIMER)
    with trouble("the timer is stopped"):
        run(DECREE, "put", "last", "write", f"--timeout={SECONDS}s")
        wait_until(lambda: "last" in run(DECREE, "backup", "changes", "/var/lib/decree-backup"), SECONDS, "the backup has it")
        run("systemctl", "start", TIMER)
    assert "last" in run(DECREE, "backup", "changes", "/srv/storage/decree"), "the alert has ended without a copy"


def alert():
    write("/etc/decree/rclone.conf", REMOTE)
    write("/etc/default/decree-backup", "COPY_TO=offsite:decree\n")
    write(f"/etc/systemd/system/{TIMER}", faster(run("systemctl", "show", "--value", "--property=FragmentPath", TIMER)))
    write("/srv/alerts.yml", faster("/usr/share/decree/alerts.yml"))
    write("/srv/prometheus.yml", json.dumps(PROMETHEUS))
    run("mkdir", "/srv/storage")
    run("systemctl", "enable", TIMER)
    run("systemctl", "start", "dbus", "decree", "decree-backup")
    try:
        with (server("rclone", "serve", "webdav", "/srv/storage", "--addr=127.0.0.1:8080") as storage,
              server("prometheus-node-exporter", "--web.listen-address=127.0.0.1:9100", "--collector.disable-defaults",
                     "--collector.systemd", "--collector.systemd.unit-include=decree.*"),
              server("prometheus", "--web.listen-address=127.0.0.1:9090", "--config.file=/srv/prometheus.yml")):
            check_troubles(storage)
    except Exception:
        show(run("journalctl", "--no-pager", "--output=cat", "--lines=25", "--unit=decree-backup-copy"))
        raise
    run("systemctl", "stop", TIMER, "decree-backup-copy", "decree-backup", "decree")
