# SPDX-License-Identifier: MIT
"""Shows that each check of tidy.py finds what it is for, and that a clean tree passes."""
import os
import subprocess
import tempfile
import unittest

import tidy

HEAD = "/* SPDX-License-Identifier: MIT */\n/* %s -- a file of this test. */\n"
CLEAN = {
    "base/bytes.h": HEAD % "bytes.h" + "int bytes_count(void);\n",
    "base/bytes.c": HEAD % "bytes.c" + '#include "bytes.h"\n\nint bytes_count(void)\n{\n    return 0;\n}\n',
    "src/io/host/host.h": HEAD % "host.h" + '#include "bytes.h"\n',
    "src/io/host/host.c": HEAD % "host.c" + '#include "host.h"\n#include <uv.h>\n',
    "include/decree/paxos.h": HEAD % "paxos.h" + "/* Opens it. */\nint decree_open(void);\n",
    "ARCHITECTURE.md": "The map.\n",
    "docs/internals/folders.md": "The map: `src/io/host/`.\n",
    "src/io/host/meson.build": "node_lib = static_library('node', 'host.c')\nx = library('base', '../base/bytes.c')\n",
}


class TidyTest(unittest.TestCase):
    def offences(self, check, changes=None):
        with tempfile.TemporaryDirectory() as root:
            for path, text in {**CLEAN, "base/use.h": HEAD % "use.h", **(changes or {})}.items():
                if path != "base/use.h" or changes and "base/use.h" in changes:
                    os.makedirs(os.path.dirname(os.path.join(root, path)), exist_ok=True)
                    with open(os.path.join(root, path), "w", encoding="utf-8") as file:
                        file.write(text)
            return list(tidy.CHECKS[check](root))

    def assert_finds(self, check, changes, words):
        found = self.offences(check, changes)
        self.assertTrue(any(words in offence for offence in found), f"{check} found {found}, not {words!r}")

    def test_clean_tree_passes(self):
        with_header = {"src/io/host/more.c": HEAD % "more.c" + "#include <decree/paxos.h>\n",
                       "src/io/host/meson.build": CLEAN["src/io/host/meson.build"] + "'more.c'\n"}
        for check in ("layers", "rooms", "names", "banned", "heads", "sizes",
                      "leftovers", "dead", "public", "pages", "wording"):
            self.assertEqual(self.offences(check, with_header), [], check)

    def test_layers(self):
        self.assert_finds("layers", {"base/bytes.c": '#include "host.h"\n'}, "base/ must not know io/host/")
        self.assert_finds("layers", {"src/machines/kv/kv.c": "#include <time.h>\n"}, "must not know <time.h>")

    def test_files_of_etcd(self):
        header, text = {"src/etcd_files/bolt.h": ""}, '#include "bolt.h"\n'
        self.assertEqual(self.offences("layers", {**header, "src/etcd/maintenance/a.c": text}), [])
        self.assert_finds("layers", {**header, "src/etcd/keys/a.c": text}, "only maintenance/")

    def test_features(self):
        feature = {"src/features/migration/mover/remote.h": "", "src/features/feature_list.h": '#include "remote.h"\n'}
        self.assertEqual(self.offences("features", feature), [])
        self.assert_finds("features", {**feature, "src/etcd/a.c": '#include "remote.h"\n'}, "a.c:1: knows the feature migration")
        self.assert_finds("features", {**feature, "src/features/backup/cmd/a.c": '#include "remote.h"\n'}, "a.c:1: knows")

    def test_registers(self):
        for text in ("bool has_registers;", "/* Registers wait. */", "#include <decree/register.h>", '#include "cell.h"'):
            tree = {"src/register/cell.h": "", "src/member/registers/a.c": text, "src/member/engine/a.c": '"no register is lost"'}
            self.assertEqual(self.offences("registers", tree), [])
            self.assert_finds("registers", {**tree, "src/member/engine/a.c": text}, "a.c:1: knows the registers")

    def test_rooms(self):
        map_of_rooms = {"docs/internals/folders.md": "`src/io/host/`, `src/server/web/` and `src/server/keys/`",
                        "src/server/web/web.h": ""}
        self.assertEqual(self.offences("rooms", {**map_of_rooms, "src/server/web/web.c": '#include "web.h"\n'}), [])
        self.assert_finds("rooms", {**map_of_rooms, "src/server/cellar/a.h": ""}, "src/server/cellar/: the map")
        self.assert_finds("rooms", {**map_of_rooms, "src/server/web/web.h": '#include "key.h"\n',
                                    "src/server/keys/key.h": '#include "top.h"\n', "src/server/top.c": '#include "web.h"\n',
                                    "src/server/top.h": ""},
                          "src/server/keys -> src/server/top -> src/server/web -> src/server/keys")

    def test_names(self):
        self.assert_finds("names", {"kv/bytes.h": ""}, "same name")

    def test_private(self):
        for text in ("static int a;", "static void\na(void)\n{", "struct a {", "#define a 1", "enum {\n    b,\n    a = 2\n};"):
            self.assert_finds("private", {"src/kv/x.c": text, "src/kv/y.c": text}, "x.c also has the private name a")
            self.assertEqual(self.offences("private", {"src/kv/x.c": text, "src/kv/keys/y.c": text}), [])

    def test_banned(self):
        self.assert_finds("banned", {"kv/kv.c": "void f(void)\n{\n    strcpy(a, b);\n}\n"}, "kv/kv.c:3: strcpy()")
        self.assert_finds("banned", {"tests/kv/t.c": "nanosleep(&a, 0);\n"}, "nanosleep() is banned")
        self.assert_finds("banned", {"tests/e2e/t.py": "time." + "sleep(1)\n"}, "wait for the event")
        self.assertEqual(self.offences("banned", {"kv/kv.c": '/* strcpy() */ f("gets(x)"); my_rand(); a.rand();\n'}), [])

    def test_heads(self):
        self.assert_finds("heads", {"kv/kv.c": "int a;\n"}, "SPDX line is missing")
        self.assert_finds("heads", {"kv/kv.c": "/* SPDX-License-Identifier: MIT */\nint a;\n"}, "does not say what it is")

    def test_sizes(self):
        self.assertEqual(self.offences("sizes", {"kv/kv.c": "\n" * 5000}), [])
        self.assert_finds("sizes", {"kv/kv.c": "int a;\t\n"}, "a tab")
        self.assert_finds("sizes", {"kv/kv.c": "int f(void)\n{\n" + "    g();\n" * 71 + "}\n"}, "a function of 71 lines")

    def test_typescript(self):
        def function(lines):
            return {"web/ui/a.tsx": "class A {\n  f(): void {\n" + "    g();\n" * lines + "  }\n}\n"}
        self.assert_finds("sizes", function(71), "web/ui/a.tsx:2: a function of 71 lines")
        self.assertEqual(self.offences("sizes", function(70)), [])
        self.assert_finds("heads", {"web/ui/a.ts": "// SPDX-License-Identifier: MIT\nf();\n"}, "does not say what it is")
        self.assertEqual(self.offences("heads", {"web/ui/node_modules/a/a.ts": "f();\n"}), [])
        self.assert_finds("banned", {"web/ui/a.ts": "a.innerHTML = b;\n"}, "shows data as text")
        self.assert_finds("banned", {"web/ui/tests/a.ts": "page.waitForTimeout(1);\n"}, "a wait for the event")
        self.assert_finds("wording", {"web/ui/words/en/a.json": '{\n  "a": "{node} said no."\n}\n'}, "a.json:2: 'said'")

    def test_leftovers(self):
        self.assert_finds("leftovers", {"kv/kv.c": "/* TO" + "DO: this */\n"}, "a leftover")
        self.assert_finds("leftovers", {"docs/a.md": "see /ho" + "me/me/tree\n"}, "somebody's machine")

    def test_dead(self):
        self.assert_finds("dead", {"kv/kv.c": ""}, "no meson.build names it")
        self.assert_finds("dead", {"base/use.h": ""}, "nobody includes it")

    def test_public(self):
        self.assert_finds("public", {"include/decree/log.h": HEAD % "log.h" + "\nint decree_log(void);\n"}, "no comment")
        self.assert_finds("public", {"include/decree/log.h": "/* Opens. */\nint log_open(void);\n"}, "begin with decree_")

    def test_pages(self):
        self.assertEqual(self.offences("pages", {
            "docs/README.md": "# etcd's `map`: why?\n[a](b/a.md), [here](#etcds-map-why), [web](https://example.com/#x)\n",
            "docs/internals/README.md": "[rooms](folders.md), [this index](README.md)\n",
            "docs/b/a.md": "[map](../README.md#etcds-map-why), `base/bytes.c`, `bytes.h`, `decree/paxos.h`\n"}), [])
        self.assert_finds("pages", {"docs/b/a.md": "[map](../../ARCHITECTURE.md#map)\n"}, "has no heading for #map")
        self.assert_finds("pages", {"docs/a.md": "[b](#b)\n```sh\n# b\n```\n"}, "docs/a.md has no heading for #b")
        self.assert_finds("pages", {"docs/README.md": "", "docs/b/a.md": ""}, "docs/b/a.md: no index")
        self.assert_finds("pages", {"docs/a.md": "[map](MAP.md)\n"}, "docs/a.md: the link to MAP.md leads nowhere")
        self.assert_finds("pages", {"docs/a.md": "`base/bytes.c`,\n`gone.c`\n"}, "docs/a.md: base/gone.c does not exist")

    def test_events(self):
        page = {tidy.EVENTS_PAGE: "`started`, `config_*`\n"}
        self.assertEqual(self.offences("events", {**page, "src/a.c": 'log_info(l, "started"); log_warn(l, "config_empty");'}), [])
        self.assert_finds("events", {**page, "src/a.c": 'log_warn(\n    host->logger, "stalled");'}, "list the event stalled")

    def test_findings(self):
        page = {tidy.FINDINGS_PAGE: "| is slow | `slow`, `cut` | Wait. |\n\nThe prose names `full`.\n"}
        source = 'add(&(struct finding){\n"slow", "a"}); struct judgement_finding entry = {\n.kind = "cut"};'
        path = "src/features/insight/service/a.c"
        self.assertEqual(self.offences("findings", {**page, path: source}), [])
        self.assert_finds("findings", {**page, path: source + 'struct finding a = {"full"};'}, "no remedy for the finding full")
        self.assert_finds("findings", {**page, path: ""}, "no source has the finding slow")

    def test_errors(self):
        client = {"src/client/client.c": 'refusals[] = {"is away", "is full"};',
                  "src/cmd/options/client_hints.c": 'answer_hints[] = {\n{"is old", "Renew it."},\n};'}
        server = 'fail("it is away"); fail("it is full"); fail("it is old");'
        self.assertEqual(self.offences("errors", {**client, "src/etcd/a.c": server}), [])
        for words in ("is full", "is old"):
            self.assert_finds("errors", {**client, "src/etcd/a.c": server.replace(words, "differs") + f"/* {words} */"}, words)
        self.assert_finds("errors", {**client, "src/client/client.c": "", "src/etcd/a.c": server}, "are missing")

    def test_tables(self):
        setting = '    X(size, NUMBER, 7, .own = "size", .word = "N", .group = GROUP_DAILY, \\\n      .help = "A " "size") \\\n'
        metric = 'family(out, "decree_up", "gauge", "Runs.");'
        files = {"src/etcd/setting_table.h": setting, "src/cmd/serve/flag_rows.c": "", "src/server/web/a.c": metric,
                 tidy.FLAGS_PAGE: "# Flags\n\n" + tidy.reference.flag_tables(setting, ""),
                 tidy.METRICS_PAGE: "# Metrics\n\n" + tidy.reference.metric_tables(metric)}
        self.assertIn("| `--size=N` |  | A size (default 7) |", files[tidy.FLAGS_PAGE])
        self.assertIn("| `decree_up` | gauge | Runs. |", files[tidy.METRICS_PAGE])
        self.assertEqual(self.offences("tables", files), [])
        self.assert_finds("tables", {**files, "src/etcd/setting_table.h": setting.replace("7", "8")}, "flags.md differs")
        self.assert_finds("tables", {**files, "src/server/web/b.c": metric.replace("up", "down")}, "metrics.md differs")
        self.assert_finds("tables", {**files, "src/server/web/b.c": 'f("decree_odd");'}, "for the metric decree_odd")

    def test_wording(self):
        for changes, words in (
                ({"docs/a.md": "# A\n\nIt is for\nwho reads.\n"}, "docs/a.md:3: 'for who': use a noun"),
                ({"docs/a.md": "- What is full is put away.\n"}, "'What is full is put away.': begin with a noun"),
                ({"docs/decree.1.in": ".TP\n.B get\ntells the\n.IR KEY .\n"}, "docs/decree.1.in:3: 'tells': use report"),
                ({"include/decree/log.h": "/* False: there\n * was none. */\n"}, "log.h:1: 'False: there': put the result first"),
                ({"cmd/help.c": 'f("It may not "\n  "be had.");\n'}, "cmd/help.c:2: 'be had': use unknown")):
            self.assert_finds("wording", changes, words)
        self.assertEqual(self.offences("wording", {
            "docs/a.md": "What happens then? `told` is code.\n\n```text\nwho is told\n```\n\n"
                         "A round tells one from the other.\n\n0 if there is none.\n",
            "cmd/help.c": '/* He said. */ f("told", "It goes to disk.");\n', "tests/a.c": 'f("as he said");\n'}), [])

    def test_wording_has_recorded_numbers(self):
        record = {"tests/tidy/wording.txt": "1 help.c\n"}
        self.assertEqual(self.offences("wording", {**record, "cmd/help.c": 'f("was told");\n'}), [])
        self.assert_finds("wording", {**record, "cmd/help.c": 'f("was told", "he said");\n'}, "3 such phrases; ")

    def test_wording_numbers_only_go_down(self):
        with tempfile.TemporaryDirectory() as root:
            record = os.path.join(root, tidy.WORDING_RECORD)
            os.makedirs(os.path.dirname(record))
            for name, text in ((record, "3 a.c\n1 b.c\n1 c.c\n"), ("a.c", 'f("he said");\n'), ("b.c", 'f("he said");\n')):
                with open(os.path.join(root, name), "w", encoding="utf-8") as file:
                    file.write(text)
            list(tidy.check_wording(root, "--lower"))
            self.assertEqual(tidy.read(root, tidy.WORDING_RECORD), "2 a.c\n1 b.c\n")

    def compile(self, folder, *texts):
        library = os.path.join(folder, "liba.a")
        for name, text in zip("abc", texts):
            source = os.path.join(folder, name + ".c")
            with open(source, "w", encoding="utf-8") as file:
                file.write(text)
            subprocess.run(["cc", "-c", "-o", source + ".o", source], check=True)
            subprocess.run(["ar", "rcs", library, source + ".o"], check=True)
        return library

    def test_symbols(self):
        with tempfile.TemporaryDirectory() as folder:
            clean = self.compile(folder, "#include <string.h>\nsize_t f(const char *a) { return strlen(a); }\n")
            self.assertEqual(list(tidy.check_symbols(folder, clean)), [])
            clock = self.compile(folder, "#include <time.h>\nlong f(void) { return (long)time(0); }\n")
            self.assertIn("wants time", "".join(tidy.check_symbols(folder, clock)))
            state = self.compile(folder, "static int calls;\nint f(void) { return ++calls; }\n")
            self.assertIn("calls is a variable", "".join(tidy.check_symbols(folder, state)))

    def test_calls(self):
        with tempfile.TemporaryDirectory() as folder:
            up = "void g(void); void f(void) { g(); }\n"
            self.assertEqual(list(tidy.check_calls(folder, self.compile(folder, up, "void g(void) { }\n"))), [])
            circle = self.compile(folder, up, "void f(void); void g(void) { f(); }\n")
            self.assertIn("a.c -> b.c -> a.c", "".join(tidy.check_calls(folder, circle)))
            table = self.compile(folder, "extern void (*all[])(void); void f(void) { all[0](); }\n",
                                 "void f(void); void (*all[])(void) = {f};\n")
            self.assertEqual(list(tidy.check_calls(folder, table)), [])

    def test_exports(self):
        with tempfile.TemporaryDirectory() as folder:
            library = self.compile(folder, "int decree_f(void) { return 0; }\nint helper(void) { return 1; }\n")
            shared = os.path.join(folder, "liba.so")
            subprocess.run(["cc", "-shared", "-fPIC", "-o", shared, os.path.join(folder, "a.c")], check=True)
            found = list(tidy.check_exports(folder, shared, library))
            self.assertEqual(sum("exports helper" in offence for offence in found), 2, found)


if __name__ == "__main__":
    unittest.main()
