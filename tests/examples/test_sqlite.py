# SPDX-License-Identifier: MIT
"""test_sqlite.py SQLITE_SHELL -- the replicated SQLite: its SQL on one member, and three members that are killed and joined."""
import glob
import os
import subprocess
import sys
import tempfile
import time
import unittest

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), os.pardir))
from ports import free_ports

SHELL = os.path.abspath(sys.argv[1])
TIMEOUT = 60
END = "SELECT 'end of answer';\n"


class Member:
    def __init__(self, folder, *arguments):
        self.folder, self.arguments = folder, arguments
        self.start()

    def start(self):
        self.process = subprocess.Popen([SHELL, *self.arguments], cwd=self.folder, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                        text=True, bufsize=1)

    def kill(self):
        self.process.kill()
        self.process.wait(TIMEOUT)
        self.process.stdin.close()
        self.process.stdout.close()

    def send(self, text):
        self.process.stdin.write(text + "\n")

    def ask(self, text):
        self.send(text + "\n" + END)
        lines = []
        for line in self.process.stdout:
            if line == "end of answer\n":
                return lines
            lines.append(line.rstrip("\n"))
        raise AssertionError(f"the shell has ended after {lines}")


class SqliteTest(unittest.TestCase):
    def setUp(self):
        self.folder = self.enterContext(tempfile.TemporaryDirectory())

    def member(self, *arguments):
        member = Member(self.folder, *arguments)
        self.addCleanup(member.kill)
        return member

    def test_sql(self):
        member = self.member("n1", "n1")
        for sql, expected in [
            ("CREATE TABLE t(id INTEGER PRIMARY KEY, v UNIQUE); INSERT INTO t(v) VALUES ('a;b') RETURNING id;", ["1"]),
            ("INSERT INTO t(v) VALUES (2), ('a;b');", "UNIQUE constraint failed"),
            ("INSERT OR FAIL INTO t(v) VALUES (2), ('a;b');", "UNIQUE constraint failed"),
            ("INSERT OR ROLLBACK INTO t(v) VALUES (2), ('a;b');", "UNIQUE constraint failed"),
            ("BEGIN;\nINSERT INTO t(v) VALUES (3);\nSELECT nonsense;\nCOMMIT;", "no such column"),
            ("BEGIN; INSERT INTO t(v) VALUES (4); ROLLBACK;", []),
            ("SELECT * FROM t;", ["1|a;b"]),
            ("/* x */ begin; INSERT INTO t(v) VALUES (5); SELECT last_insert_rowid(), changes(); SAVEPOINT s; DELETE FROM t; "
             "ROLLBACK TO s; END; SELECT count(*) FROM t;", ["2|1", "2"]),
            ("SELECT last_insert_rowid();", "needs an INSERT"),
            ("INSERT INTO t(v) VALUES (changes());", "needs a write"),
            ("INSERT INTO t(v) VALUES (total_changes());", "cannot be replicated"),
            ("INSERT INTO t(v) VALUES (sqlite_version());", "cannot be replicated"),
            ("ATTACH 'other.db' AS other;", "cannot be replicated"),
            ("PRAGMA foreign_keys = OFF;", "cannot be replicated"),
            ("BEGIN; PRAGMA synchronous = OFF; COMMIT;", "cannot be replicated"),
            ("INSERT INTO t(v) SELECT file FROM pragma_database_list;", "cannot be replicated"),
            ("INSERT INTO t(v) SELECT pgsize FROM dbstat;", "no such table"),
            ("ANALYZE;", "cannot be replicated"),
            ("VACUUM;", "VACUUM"),
            ("VACUUM INTO 'other.db';", "VACUUM"),
            ("CREATE TEMP TABLE u(v);", "cannot be replicated"),
            ("CREATE TABLE temp.u(v);", "cannot be replicated"),
            ("CREATE TEMP TRIGGER r AFTER INSERT ON t BEGIN SELECT 1; END;", "cannot be replicated"),
            (".tables\n.schema", ["t", "CREATE TABLE t(id INTEGER PRIMARY KEY, v UNIQUE);"]),
            ("DROP TABLE Decree_Position;", "private"),
            ("INSERT INTO t(v) SELECT owner FROM decree_position;", "private"),
            ("CREATE TABLE child(v REFERENCES decree_position);", "foreign key mismatch"),
            ("INSERT INTO t(id) VALUES (9223372036854775807);", "largest rowid"),
            ("CREATE TABLE a(id INTEGER PRIMARY KEY AUTOINCREMENT); INSERT INTO a VALUES (1); "
             "UPDATE sqlite_sequence SET seq = 9223372036854775807; INSERT INTO a VALUES (NULL);", "full"),
            ("CREATE TABLE c(t REFERENCES t DEFERRABLE INITIALLY DEFERRED); INSERT INTO c VALUES (9);", "FOREIGN KEY"),
            ("INSERT INTO t(v) VALUES (randomblob(1e9));", "too big"),
            ("COMMIT;", "no transaction"),
            ("ALTER TABLE t RENAME v TO w; SELECT w FROM t, json_each('[1]') ORDER BY t.id;", ["a;b", "5"]),
        ]:
            with self.subTest(sql):
                answer = member.ask(sql)
                if isinstance(expected, str):
                    self.assertRegex("\n".join(answer), f"^Error: .*{expected}.*$")
                else:
                    self.assertEqual(answer, expected)
        self.assertEqual(glob.glob(self.folder + "/**/other.db", recursive=True), [])
        member.send(".quit")
        self.assertEqual(member.process.wait(TIMEOUT), 1)  # because of the errors above

    def test_cluster(self):
        entries = [f"n{i + 1}=127.0.0.1:{port}" for i, port in enumerate(free_ports(4))]
        members = [self.member(f"n{i + 1}", ",".join(entries[:3])) for i in range(3)]
        began = time.time()
        self.assertEqual(members[0].ask("""
            CREATE TABLE t(n, r DEFAULT (random()), at DEFAULT CURRENT_TIMESTAMP); CREATE TABLE log(b, at); CREATE TABLE big(v);
            CREATE TRIGGER r AFTER INSERT ON t BEGIN INSERT INTO log VALUES (hex(randomblob(20)), julianday('now')); END;"""), [])
        for turn, victim in enumerate(members):
            writer, reader = members[turn - 1], members[turn - 2]
            victim.send("INSERT INTO log VALUES (random(), 0);\n" * 200)
            for n in range(10):
                if n == 5:
                    victim.kill()
                self.assertEqual(writer.ask(f"INSERT INTO t(n) VALUES ({10 * turn + n});"), [])
                self.assertEqual(reader.ask("SELECT count(*) FROM t;"), [str(10 * turn + n + 1)])
            victim.start()
        self.assertEqual(members[0].ask(f"SELECT count(DISTINCT r) FROM t WHERE strftime('%s', at) + 1 >= {began};"), ["30"])

        # The journals are cut, so a newcomer and a member without its database need a peer's file.
        while any(not glob.glob(f"{self.folder}/sqlite-n{i + 1}/journal/*.checkpoint") for i in range(3)):
            self.assertEqual(members[0].ask(f"INSERT INTO big VALUES ('{'x' * 500000}');"), [])
        for member in members:
            member.kill()
        for path in glob.glob(self.folder + "/sqlite-n3/main.db*"):
            os.remove(path)
        for member in members:
            member.start()
        self.assertEqual(members[2].ask("SELECT count(*) FROM t;"), ["30"])
        self.assertEqual(members[2].ask(f".add {entries[3]}"), [])
        members.append(self.member("n4", f"{entries[3]},{entries[0]}", "join"))
        self.assertEqual(members[3].ask("INSERT INTO t(n) VALUES (30);"), [])
        everything = "SELECT * FROM t; SELECT * FROM log; SELECT count(*) FROM big;"
        expected = members[0].ask(everything)
        self.assertGreater(len(expected), 62)
        for member in members[1:]:
            self.assertEqual(member.ask(everything), expected)


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
