# SPDX-License-Identifier: MIT
"""test_sqlite.py SQLITE_SHELL -- the replicated SQLite: its SQL on one member, and three members that are killed and joined."""
import contextlib
import glob
import os
import sqlite3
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
    def __init__(self, folder, *arguments, stderr=None):
        self.folder, self.arguments, self.stderr = folder, arguments, stderr
        self.start()

    def start(self):
        self.process = subprocess.Popen([SHELL, *self.arguments], cwd=self.folder, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                        stderr=self.stderr, text=True, bufsize=1)
        self.send(".bail off")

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

    def script(self, text):
        done = subprocess.run([SHELL, "n1", "n1"], cwd=self.folder, input=text, capture_output=True, text=True, timeout=TIMEOUT)
        return done.returncode, done.stdout.splitlines()

    def member(self, *arguments, **options):
        member = Member(self.folder, *arguments, **options)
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
            ("BEGIN; PRAGMA foreign_keys = OFF; COMMIT;", "cannot be replicated"),
            ("CREATE TABLE twins AS SELECT v, v, v, v, v, v, v FROM t;", "at random"),
            ("BEGIN; PRAGMA synchronous = OFF; COMMIT;", "cannot be replicated"),
            ("INSERT INTO t(v) SELECT file FROM pragma_database_list;", "cannot be replicated"),
            ("INSERT INTO t(v) SELECT pgsize FROM dbstat;", "no such table"),
            ("ANALYZE;", "cannot be replicated"),
            ("VACUUM;", "VACUUM cannot be replicated"),
            ("BEGIN; PRAGMA writable_schema=ON; COMMIT;", "virtual tables"),
            ("BEGIN; CREATE TABLE early(v REFERENCES late); INSERT INTO early VALUES (1); COMMIT;", "foreign_keys=OFF"),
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
            # exp() and pow() set errno here
            ("BEGIN; INSERT INTO t(v) SELECT exp(1000) + pow(0, -1); INSERT INTO a VALUES (NULL); COMMIT;", "full"),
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
        self.assertEqual(member.process.wait(TIMEOUT), 1)  # the status is 1 because some statements above have failed

    def test_sql_that_breaks_sqlite_fails_and_ends_no_member(self):
        self.assertEqual(self.script("""
            CREATE TABLE task(id INTEGER PRIMARY KEY, state, due); INSERT INTO task VALUES (1, 'done', 5), (2, 'new', 6);
            CREATE INDEX open_tasks ON task(due) WHERE state <> "done"; ALTER TABLE task ADD COLUMN done DEFAULT 0;
            CREATE INDEX new_tasks ON task(state) WHERE state = "new"; ALTER TABLE task ADD COLUMN new DEFAULT 0;"""), (0, []))
        for sql in ["DELETE FROM task WHERE id = 1;",  # an index lacks this row
                    # An index keeps the deleted row.
                    'BEGIN; DELETE FROM task WHERE id = 2; '
                    'SELECT due FROM task INDEXED BY new_tasks WHERE state = "new"; COMMIT;']:
            with self.subTest(sql):
                self.assertEqual(self.script(f".bail off\n{sql} UPDATE task SET due = 7 WHERE id = 2 RETURNING state;"),
                                 (1, ["Error: database disk image is malformed", "new"]))

    def test_the_recipe_for_changing_a_table(self):
        self.assertEqual(self.script("""
            CREATE TABLE team(id INTEGER PRIMARY KEY, name); CREATE TABLE player(team REFERENCES team ON DELETE CASCADE);
            INSERT INTO team VALUES (1, 'blue'); INSERT INTO player VALUES (1), (1);
            PRAGMA foreign_keys=OFF; BEGIN;
            CREATE TABLE new_team(id INTEGER PRIMARY KEY, name NOT NULL); INSERT INTO new_team SELECT * FROM team;
            DROP TABLE team; ALTER TABLE new_team RENAME TO team; CREATE INDEX by_name ON team(name);
            PRAGMA foreign_key_check; PRAGMA user_version = 2; COMMIT; PRAGMA foreign_keys=ON;
            ALTER TABLE team ADD COLUMN size CHECK(size >= 0);
            SELECT count(*) FROM player; PRAGMA user_version; PRAGMA foreign_keys;
            DELETE FROM team; SELECT count(*) FROM player;"""), (0, ["2", "2", "1", "0"]))

    def test_a_script_stops_at_a_refusal(self):
        status, lines = self.script("CREATE TABLE t(v); PRAGMA synchronous = OFF; DROP TABLE t;\nDROP TABLE t;\n")
        self.assertEqual((status, len(lines), self.script(".tables\n")), (1, 1, (0, ["t"])))

    def test_a_row_that_looks_like_an_error_stops_no_script(self):
        self.assertEqual(self.script("CREATE TABLE t(v); INSERT INTO t VALUES ('Error: x') RETURNING v; SELECT v FROM t;\n"),
                         (0, ["Error: x"] * 2))
        self.assertEqual([self.script(text)[0] for text in ("SELECT w FROM t;\n", ".nonsense\n")], [1, 1])

    def test_a_dump(self):
        source = sqlite3.connect(":memory:")
        self.addCleanup(source.close)
        source.executescript("""
            CREATE TABLE staff(id INTEGER PRIMARY KEY AUTOINCREMENT, boss REFERENCES staff, note); CREATE INDEX i ON staff(boss);
            CREATE VIEW bosses AS SELECT boss FROM staff; INSERT INTO staff VALUES (1, 2, x'00'), (2, NULL, 'a;
            .quit');
            WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 3000) INSERT INTO staff(note) SELECT zeroblob(400) FROM n;
            ANALYZE;""")
        dump = "\n".join(["PRAGMA foreign_keys=OFF;", *source.iterdump(), "SELECT count(*) FROM bosses;"])
        self.assertGreater(len(dump), 2 << 20)
        self.assertEqual(self.script(dump), (0, ["3002"]))

    def test_the_dump_of_a_member(self):
        self.script("CREATE TABLE t(v); INSERT INTO t VALUES (7);")
        with contextlib.closing(sqlite3.connect(self.folder + "/sqlite-n1/main.db")) as file:
            dump = "\n".join(file.iterdump())
        self.assertIn("decree_position", dump)
        self.folder = self.enterContext(tempfile.TemporaryDirectory())
        self.assertEqual(self.script(dump + "SELECT v FROM t;"), (0, ["7"]))

    def test_a_migration_that_breaks_a_key_is_undone(self):
        status, lines = self.script("""
            CREATE TABLE p(id INTEGER PRIMARY KEY); CREATE TABLE c(p REFERENCES p);
            INSERT INTO p VALUES (1); INSERT INTO c VALUES (1);
            PRAGMA foreign_keys=OFF; BEGIN; DELETE FROM p; PRAGMA foreign_key_check; COMMIT;""")
        self.assertEqual((status, lines), (1, ["Error: a row of c violates its FOREIGN KEY to p, so the transaction is undone"]))
        self.assertEqual(self.script("SELECT id FROM p;"), (0, ["1"]))

    def test_a_restart_does_not_change_the_plan(self):
        entries = ",".join(f"n{i + 1}=127.0.0.1:{port}" for i, port in enumerate(free_ports(2)))
        members = [self.member(name, entries) for name in ("n1", "n2")]
        self.assertEqual(members[0].ask("""
            CREATE TABLE job(id INTEGER PRIMARY KEY, state, queue, due, rank, owner);
            CREATE INDEX by_state ON job(state, due); CREATE INDEX by_queue ON job(queue, rank);
            INSERT INTO job VALUES (1, 'new', 'mail', 1, 2, NULL), (2, 'new', 'mail', 2, 1, NULL); ANALYZE sqlite_schema;
            INSERT INTO sqlite_stat1 VALUES ('job', 'by_state', '1000 2 1'), ('job', 'by_queue', '1000 900 1');"""), [])
        members[0].kill()
        members[0].start()
        members[0].ask("UPDATE job SET owner = 1 WHERE id = (SELECT id FROM job WHERE state = 'new' AND queue = 'mail' LIMIT 1);")
        self.assertEqual([member.ask("SELECT id FROM job WHERE owner;") for member in members], [["1"], ["1"]])

    def test_other_contents_are_noticed_and_replaced(self):
        entries = ",".join(f"n{i + 1}=127.0.0.1:{port}" for i, port in enumerate(free_ports(3)))
        members = [self.member(name, entries) for name in ("n1", "n2")]
        odd = self.member("n3", entries, stderr=subprocess.PIPE)
        self.assertEqual(odd.ask("""CREATE TABLE "a""b"(k PRIMARY KEY, v, w AS (json(k))) WITHOUT ROWID; CREATE TABLE t(v);
                                    INSERT INTO t VALUES (0.5);"""), [])
        with contextlib.closing(sqlite3.connect(self.folder + "/sqlite-n3/main.db", TIMEOUT)) as file, file:
            file.execute("UPDATE t SET v = 0.25")
        self.assertEqual(members[0].ask("CREATE TABLE later(v);"), [])
        with odd.process.stderr as log:
            self.assertTrue(any("diverged" in line for line in log))
            odd.send(".quit")
            odd.process.wait(TIMEOUT)
        odd.kill()
        odd.stderr = None
        odd.start()
        self.assertEqual([member.ask("SELECT v FROM t;") for member in (*members, odd)], [["0.5"]] * 3)

    def test_a_file_that_was_changed_during_a_stop_is_refused(self):
        self.script("CREATE TABLE t(v); INSERT INTO t VALUES (100);")
        for value, outcome in (90, (1, [])), (100, (0, ["100"])):
            with contextlib.closing(sqlite3.connect(self.folder + "/sqlite-n1/main.db")) as file, file:
                file.execute("UPDATE t SET v = ?", [value])
            self.assertEqual(self.script("SELECT v FROM t;"), outcome)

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
    unittest.main(argv=sys.argv[1:])
