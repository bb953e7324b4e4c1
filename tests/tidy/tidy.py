# SPDX-License-Identifier: MIT
"""tidy.py CHECK ROOT [LIBRARY...] -- the part of the style that a machine can check.

Each check is a function that yields one sentence per offence. `meson test --suite tidy` runs each as a test of
its own; test_tidy.py shows that each finds what it is for. Nothing but Python's own library is used.
"""
import fnmatch
import os
import re
import subprocess
import sys
from collections.abc import Iterator

import reference
import wording

FUNCTION_LINES_MAX = 70
FOLDERS_PAGE = "docs/internals/folders.md"
EVENTS_PAGE = "docs/reference/events.md"
FLAGS_PAGE = "docs/reference/flags.md"
METRICS_PAGE = "docs/reference/metrics.md"
FINDINGS_PAGE = "docs/running/troubleshooting.md"
# In these files, the client searches the texts of a server's errors. Each pattern matches a table of the words that it seeks.
SOUGHT_WORDS = {"src/client/client.c": r"refusals\[\] = \{.*?\};|#define (?:LEARNER|FULL_DISK_HINT) [^\n]*",
                "src/cmd/options/client_hints.c": r"(?:grant|answer)_hints\[\] = \{.*?\n\};"}

# The other layers that each layer may include, as in FOLDERS_PAGE. Layers have their path without src/. A folder that is not
# named here may include every folder. 'include' stands for the public headers, <decree/...>, which all but proto/ may include.
WIRES = {"calls", "io/loop", "io/tls", "io/rpc"}
HOSTS = {"io/host", "io/members", "io/system", "io/failpoints"}
CORES = {"base", "base/port", "paxos", "register"}
FORMATS = {"etcd/wire", "etcd_files"}
LAYERS = {
    "include": set(),
    "base": set(),
    "base/port": {"base"},
    "os": set(),
    "paxos": {"base"},
    "register": {"base"},
    "machines/broadcast": {"base"},
    "machines/log": {"base"},
    "machines/kv": {"base"},
    "member": CORES,
    "calls": {"base"},
    "etcd/wire": {"base", "machines/kv"},
    "etcd_files": {"base", "machines/kv", "etcd/wire"},
    "etcd": {"base", "calls", "proto", "machines/kv", "member", *FORMATS},
    "journal": {"base", "base/port", "os"},
    "member/start": {*CORES, "member", "journal"},
    "io/loop": {"base", "os"},
    "io/tls": {"base", "os", "io/loop"},
    "io/rpc": {"base", *WIRES},
    "io/net": {"base", "base/port", "proto", *WIRES},
    **dict.fromkeys(HOSTS, {*CORES, "os", "member", "member/start", "journal", "io/loop", "io/tls", "io/net", *HOSTS}),
    "groups": {*CORES, "member", "journal", "io/net"},
    "io/groups": {*CORES, "member", "member/start", "journal", "groups", "io/loop", "os", "io/net", *HOSTS},
    "api": {*CORES, "groups", "io/groups", "machines/broadcast", "machines/log", "member", "member/start", "journal",
            "io/loop", "io/tls", "io/net", *HOSTS},
    "io/replicas": {"base", "base/port", "member", "member/start", "io/net", *WIRES, *HOSTS},
    "io/slabs": {"base", "os", "machines/kv", "journal", "io/system"},
    "proto": set(),
    "server": {"base", "os", "etcd", "proto", "machines/kv", "machines/log", "member", "member/start", *WIRES, *HOSTS, "api",
               "io/replicas", "io/slabs", *FORMATS},
    "client": {"base", "proto", *WIRES},
    "sim": {"base", "base/port", "proto", "paxos", "machines/broadcast", "machines/kv", "member", "journal", "io/rpc", "io/net",
            "calls", "etcd", "member/start", *FORMATS},
    "web/lab": {*CORES, "machines/broadcast", "machines/kv", "member", "member/start", "journal", "io/net", "sim"},
    "examples": set(),
}
# A subfolder of a feature may include what the layer beside its name may include. "groups" and "io/groups" exist only there.
FEATURE_SUBFOLDERS = {
    "store": "machines/kv",
    **dict.fromkeys(("service", "mover", "relay"), "etcd"),
    "plan": "member/start",
    "threads": "server",
    "sim": "sim",
    **dict.fromkeys(("cmd", "chat", "log", "synod"), "cmd"),
    "api": "api",
    "groups/sharing": "groups",
    "groups/threads": "io/groups",
    "origins/threads": "io/host",
}
# Folders with subfolders: each subfolder is in FOLDERS_PAGE, and subfolders have an order too.
WITH_SUBFOLDERS = ("src/cmd/", "src/etcd/", "src/features/", "src/io/", "src/machines/kv/", "src/member/", "src/server/",
                   "src/sim/", "web/lab/")
PURE = ("base", "paxos", "register", "member", "machines/broadcast", "machines/log", "machines/kv", "calls", "etcd", *FORMATS)

# What the pure folders may include of the system: no clock, no file, no socket, no thread.
PURE_SYSTEM = {"assert.h", "ctype.h", "inttypes.h", "limits.h", "stdalign.h", "stdarg.h", "stdbool.h", "stdckdint.h", "stddef.h", "stdint.h",
               "stdio.h", "stdlib.h", "string.h", "strings.h", "xxhash.h", "protobuf-c/protobuf-c.h"}

# What the pure libraries may ask of the C library: memory, strings, asserts, and printing into memory.
PURE_SYMBOLS = re.compile(
    r"^(mem(cpy|move|set|cmp|chr)|str(len|nlen|cmp|ncmp|chr|rchr|str|toul|toull)|(m|c|re|aligned_)alloc|free|abort|qsort|bsearch"
    r"|str(n?casecmp|c?spn|sep|toll)|explicit_bzero|qsort_r|__isoc23_strto(ul|ull|ll)|__ctype_b_loc|protobuf_c_\w+"
    r"|v?snprintf|XXH\w+|decree_\w+|__assert_fail|__stack_chk_fail|__\w+_chk|_GLOBAL_OFFSET_TABLE_"
    r"|__cpu_model"  # The compiler notes the processor's features there. They change the speed of a checksum, never its result.
    r"|__(popcount|clz|ctz|mul|div|udiv|mod|umod)[dt]i[234]|__(a|ub|t)san_\w+|__asan\w*|__sanitizer_\w+|__tsan_\w+|__ubsan\w*)$")

BANNED = {
    "uv_queue_work": "side_work_start, because libuv aborts if its pool cannot start",
    "uv_getaddrinfo": "name_lookup_start",
    "uv_getnameinfo": "getnameinfo",
    "strcpy": "memcpy with a known size",
    "strcat": "snprintf",
    "strncpy": "memcpy with a known size",
    "strncat": "snprintf",
    "sprintf": "snprintf",
    "vsprintf": "vsnprintf",
    "gets": "fgets or read",
    "scanf": "strtoull and a look at its end",
    "sscanf": "strtoull and a look at its end",
    "atoi": "strtoull and a look at its end",
    "atol": "strtoull and a look at its end",
    "atoll": "strtoull and a look at its end",
    "atof": "strtod and a look at its end",
    "strtok": "strchr or strsep on a copy",
    "rand": "prng.h",
    "srand": "prng.h",
    "random": "prng.h",
    "srandom": "prng.h",
    "drand48": "prng.h",
    "alloca": "malloc, or an array with a bound",
    "tmpnam": "mkdtemp",
    "mktemp": "mkdtemp",
    "system": "uv_spawn",
    "popen": "uv_spawn",
    "gmtime": "gmtime_r",
    "localtime": "localtime_r",
    "asctime": "strftime",
    "ctime": "strftime",
    "sleep": "a wait for the event",
    "usleep": "a wait for the event",
}
# In tests also the sleeps that a program may have a reason for.
BANNED_IN_TESTS = {"nanosleep": "a wait for the event", "uv_sleep": "a wait for the event"}
BANNED_IN_PAGES = dict.fromkeys(("innerHTML", "outerHTML", "insertAdjacentHTML"), "JSX, which shows data as text")
BANNED_IN_PAGE_TESTS = {"waitForTimeout": "a wait for the event"}

LEFTOVERS = re.compile(r"\b(" + "|".join(["FIX" + "ME", "TO" + "DO", "X" + "XX", "HA" + "CK"]) + r")\b")
MACHINE_PATHS = re.compile(r"(?<![\w.$}])/(work|root|home)/\w")

# As Biome lays it out: a line that ends with ") {", "): Type {" or "=> {", and the lines that are indented further.
TYPESCRIPT_FUNCTION = re.compile(
    r"^( *)(?=\S)(?!test\.describe).*(?:\)(?:: .*)?|=>) \{\n(?=(?P<body>(?:\1 .*\n|\n)*))", re.MULTILINE)

WORDING_RECORD = "tests/tidy/wording.txt"

# What earlier releases have written stays as it is.
RELEASES = re.compile(r"tests/compat/\d")

TYPESCRIPT = (".ts", ".tsx")
COMMENTED = (".c", ".h", ".py", ".sh", ".proto", ".map", ".css", *TYPESCRIPT)


def tree(root):
    """All of the project's files, by their path from root; build folders and hidden ones are not the project."""
    for folder, folders, files in os.walk(root):
        folders[:] = sorted(
            name for name in folders
            if not name.startswith((".", "build", "__")) and not name.endswith(".data") and name != "node_modules"
            and not os.path.exists(os.path.join(folder, name, "meson-private")))
        for name in sorted(files):
            path = os.path.relpath(os.path.join(folder, name), root)
            if name != ".git" and not name.endswith((".pyc", ".png", ".swp")) and not RELEASES.match(path):
                yield path


def read(root, path):
    with open(os.path.join(root, path), encoding="utf-8", errors="replace") as file:
        return file.read()


def sources(root, *endings):
    return [path for path in tree(root) if path.endswith(endings)]


def without_comments(text):
    """The code alone: comments and the insides of strings become spaces, lines stay where they are."""
    pattern = re.compile(r'/\*.*?\*/|//[^\n]*|"(?:\\.|[^"\\\n])*"|\'(?:\\.|[^\'\\\n])*\'', re.DOTALL)
    return pattern.sub(lambda match: re.sub(r"[^\n]", " ", match.group()), text)


def line_of(text, offset):
    return text.count("\n", 0, offset) + 1


def layer_of(path):
    path = path.removeprefix("src/")
    room = re.match(r"features/(\w+/(\w+))/", path)
    if room:
        return FEATURE_SUBFOLDERS.get(room[1]) or FEATURE_SUBFOLDERS.get(room[2], "include")
    return max((layer for layer in LAYERS if path.startswith(layer + "/")), key=len, default=path.split("/")[0])


def check_layers(root):
    owner = {os.path.basename(path): layer_of(path) for path in sources(root, ".h")
             if not path.startswith(("tests/", "include/"))}
    for path in sources(root, ".c", ".h"):
        folder = layer_of(path)
        allowed = LAYERS.get(folder)
        text = read(root, path)
        for match in re.finditer(r'^\s*#\s*include\s+([<"])([^>"]+)[>"]', text, re.MULTILINE):
            where = f"{path}:{line_of(text, match.start())}"
            name = match.group(2)
            if match.group(1) == '"':
                target = owner.get(name, folder)
                if allowed is not None and target != folder and target not in allowed:
                    yield f"{where}: {folder}/ must not know {target}/: {name}"
                elif target == "etcd_files" and re.match(r"src/etcd/(?!maintenance/)", path):
                    yield f"{where}: of the services, only maintenance/ may know etcd_files/: {name}"
            elif folder in PURE and not name.startswith("decree/") and name not in PURE_SYSTEM:
                yield f"{where}: {folder}/ is pure and must not know <{name}>"


def feature_of(path):
    match = re.match(r"src/features/(\w+)/", path)
    return match[1] if match else None


def check_features(root):
    """Only the files at the top of src/features/ include a feature's header from outside."""
    paths = [path for path in sources(root, ".c", ".h") if path.startswith("src/") and os.path.dirname(path) != "src/features"]
    owner = {os.path.basename(path): feature_of(path) for path in paths}
    for path in paths:
        text = read(root, path)
        for match in re.finditer(r'#\s*include\s+"(?:[\w./]+/)?([^"]+)"', text):
            if owner.get(match[1]) not in (None, feature_of(path)):
                yield f"{path}:{line_of(text, match.start())}: knows the feature {owner[match[1]]}; use a hook"


def check_registers(root: str) -> Iterator[str]:
    """A member knows the registers only as its side core. A message to users may name them."""
    paths = sources(root, ".c", ".h")
    homes = ("src/register/", "src/member/registers/")
    headers = {os.path.basename(path) for path in paths if path.startswith(homes) and path.endswith(".h")}
    for path in paths:
        if path.startswith("src/member/") and not path.startswith(homes):
            for number, line in enumerate(read(root, path).splitlines(), 1):
                words = re.sub(r'"[^"]* [^"]*"|src/member/registers/', "", line)
                if "register" in words.lower() or headers.intersection(re.findall(r'#\s*include\s+"([^"]+)"', line)):
                    yield f"{path}:{number}: knows the registers; use side_core.h"


def room_of(path):
    """A subfolder, or one module at the top of its layer with its inner header: "src/server/web", "src/io/net/codec"."""
    folder, name = os.path.split(path)
    if folder.removeprefix("src/") != layer_of(path) or layer_of(path) in HOSTS | {"io/loop", "io/tls"}:
        return folder
    return folder + "/" + re.sub(r"_(inside|parts|fields)$", "", os.path.splitext(name)[0])


def find_circle(graph):
    """The names along one circle of a graph, the first one again at the end; an empty list if there is none."""
    finished = set()

    def follow(name, path):
        if name in path:
            return path[path.index(name):] + [name]
        if name in finished:
            return []
        for following in sorted(graph.get(name, ())):
            circle = follow(following, path + [name])
            if circle:
                return circle
        finished.add(name)
        return []

    return next(filter(None, (follow(name, []) for name in sorted(graph))), [])


def check_rooms(root):
    """The map shows each subfolder, and no subfolders include each other in a circle."""
    paths = [path for path in sources(root, ".c", ".h") if path.startswith(WITH_SUBFOLDERS)]
    page = read(root, FOLDERS_PAGE)
    for room in sorted({os.path.dirname(path) for path in paths if room_of(path) == os.path.dirname(path)}):
        if f"`{room}/`" not in page:
            yield f"{room}/: the map in {FOLDERS_PAGE} does not show this subfolder"
    headers = {os.path.basename(path): path for path in paths if path.endswith(".h")}
    graph = {}
    for path in paths:
        for name in re.findall(r'^\s*#\s*include\s+"([^"]+)"', read(root, path), re.MULTILINE):
            target = headers.get(name)
            # The top of the store has struct kv, which is made of the subfolders' parts, and on which they all work.
            if target and room_of(target) != room_of(path) and os.path.dirname(target) != "src/machines/kv":
                graph.setdefault(room_of(path), set()).add(room_of(target))
    circle = find_circle(graph)
    if circle:
        yield "subfolders include each other in a circle: " + " -> ".join(circle)


def check_names(root):
    """Headers are included by their plain names, so a name may exist once."""
    seen = {}
    for path in sources(root, ".h"):
        if path.startswith("include/"):
            continue
        name = os.path.basename(path)
        if name in seen:
            yield f"{path}: {seen[name]} has the same name"
        seen[name] = path


PRIVATE_NAME = re.compile(r"^static [^=(;{]*?(\w+)\s*[(\[=;]|^(?:\w+ )*?(?:struct|enum|union) (\w+ \{)|^#define (\w+)", re.M)
# Each of these is compiled alone, or in the place of a file like it.
IN_NO_UNIT = re.compile(r"checksum|/http1_parser_|/channel_plain|/peer_certificates|/features_of_")


def check_private(root):
    """The sources of a folder are compiled together, so a private name may exist once in it. The compiler would notice two
    only if they are in the same unit, and would make one variable of two."""
    seen = {}
    for path in sources(root, ".c"):
        if path.startswith("src/") and not IN_NO_UNIT.search(path):
            text = without_comments(read(root, path))
            names = {"".join(match) for match in PRIVATE_NAME.findall(text)} - set(re.findall(r"^#undef (\w+)", text, re.M))
            for constants in re.findall(r"^enum (?:\w+ )?\{(.*?)\}", text, re.M | re.S):
                names.update(re.findall(r"(?:^|,)\s*(\w+)", constants))
            for name in sorted(names):
                first = seen.setdefault((os.path.dirname(path), name), path)
                if first != path:
                    yield f"{path}: {first} also has the private name {name.rstrip(' {')}"


def check_banned(root):
    for path in sources(root, ".c", ".h"):
        text = without_comments(read(root, path))
        banned = dict(BANNED, **BANNED_IN_TESTS) if path.startswith("tests/") else dict(BANNED)
        if path.startswith("bench/"):  # a load generator paces itself
            del banned["usleep"]
        for match in re.finditer(r"(?<![\w.>])(" + "|".join(banned) + r")\s*\(", text):
            name = match.group(1)
            yield f"{path}:{line_of(text, match.start())}: {name}() is banned: use {banned[name]}"
    for path in sources(root, ".py"):
        if path.startswith("tests/") and os.path.basename(path) not in ("wait.py", "tidy.py", "test_tidy.py"):
            for number, line in enumerate(read(root, path).splitlines(), 1):
                if re.search(r"\bsleep\s*\(", line):
                    yield f"{path}:{number}: sleep() is banned in tests: wait for the event, with wait.py"
    for path in sources(root, *TYPESCRIPT):
        text = read(root, path)
        banned = BANNED_IN_PAGE_TESTS if path.startswith("web/ui/tests/") else BANNED_IN_PAGES
        for match in re.finditer(r"\.(" + "|".join(banned) + r")\b", text):
            yield f"{path}:{line_of(text, match.start())}: {match[1]} is banned: use {banned[match[1]]}"


def check_heads(root):
    """The licence first; in C then an essay that begins with the file's name."""
    for path in tree(root):
        ending = os.path.splitext(path)[1]
        lines = read(root, path).splitlines()
        if ending in COMMENTED or (lines and lines[0].startswith("#!")):
            first = lines[0] if lines and not lines[0].startswith("#!") else "".join(lines[1:2])
            if "SPDX-License-Identifier: MIT" not in first:
                yield f"{path}:1: the SPDX line is missing"
        if ending in (".c", ".h") and not path.startswith("tests/"):
            name = os.path.basename(path)
            if len(lines) < 2 or not re.match(r"/\* " + re.escape(name) + r" -- \S", lines[1]):
                yield f"{path}:2: does not say what it is: '/* {name} -- ...'"
        if ending in (".css", *TYPESCRIPT) and not "".join(lines[1:2]).startswith(("// ", "/*")):
            yield f"{path}:2: does not say what it is"


def check_sizes(root):
    """A function has a limit on its lines. A file has none: it has one job, however long that makes it."""
    for path in sources(root, ".c", ".h"):
        start = 0
        for number, line in enumerate(read(root, path).splitlines(), 1):
            if line == "{":
                start = number
            if line == "}" and start > 0 and number - start - 1 > FUNCTION_LINES_MAX:
                yield f"{path}:{start}: a function of {number - start - 1} lines; none has more than {FUNCTION_LINES_MAX}"
            if "\t" in line:
                yield f"{path}:{number}: a tab"
            if line != line.rstrip():
                yield f"{path}:{number}: spaces at the end"
    for path in sources(root, *TYPESCRIPT):
        text = read(root, path)
        for match in TYPESCRIPT_FUNCTION.finditer(text):
            count = match["body"].count("\n")
            if count > FUNCTION_LINES_MAX:
                start = line_of(text, match.start())
                yield f"{path}:{start}: a function of {count} lines; none has more than {FUNCTION_LINES_MAX}"


def check_leftovers(root):
    for path in tree(root):
        for number, line in enumerate(read(root, path).splitlines(), 1):
            if LEFTOVERS.search(line):
                yield f"{path}:{number}: a leftover: {line.strip()}"
            if MACHINE_PATHS.search(line):
                yield f"{path}:{number}: a path of somebody's machine: {line.strip()}"


def check_dead(root):
    """A source that no build file names, a header that nobody includes, an .md that no other names."""
    builds = "\n".join(read(root, path) for path in sources(root, "meson.build"))
    code = "\n".join(read(root, path) for path in sources(root, ".c", ".h", ".proto", "mutation/planting.py"))  # it writes C
    for path in sources(root, ".c", ".proto"):
        name = os.path.basename(path)
        stem = re.sub(r"^test_|_test$", "", os.path.splitext(name)[0])  # tests are often listed by their topic
        if not re.search(r"['/]" + re.escape(name) + "'", builds) and f"'{stem}'" not in builds:
            yield f"{path}: no meson.build names it"
    for path in sources(root, ".h"):
        if not re.search(r'#\s*include\s+["<](\w+/)*' + re.escape(os.path.basename(path)) + '[">]', code):
            yield f"{path}: nobody includes it"


def check_public(root):
    """Every public function has a comment, beside it or at the head of its paragraph."""
    for path in sources(root, ".h"):
        if not path.startswith("include/"):
            continue
        text = read(root, path)
        start = 0
        for paragraph in re.split(r"\n[ \t]*\n", text):
            name = re.search(r"^(?!typedef)\w[\w \t*]*?\b(\w+)\([^;{]*\)[^;{]*;", without_comments(paragraph), re.MULTILINE)
            if name is not None and "/*" not in paragraph:
                yield f"{path}:{line_of(text, text.index(paragraph, start))}: {name.group(1)}() has no comment"
            if name is not None and not name.group(1).startswith("decree_"):
                yield f"{path}: {name.group(1)}() does not begin with decree_"
            start = text.index(paragraph, start) + len(paragraph)


def prose_of(root, path):
    return re.sub(r"^ *```.*?^ *```$", "", read(root, path), flags=re.MULTILINE | re.DOTALL)


def anchors_of(root, path):
    """The names that GitHub gives to the headings of a page."""
    titles = re.findall(r"^#+ (.*)", prose_of(root, path), re.MULTILINE)
    return {re.sub(r"[^\w -]", "", title).lower().replace(" ", "-") for title in titles}


def links_of(root, path):
    """Yields each link that stays in the tree: as it is written, as a path from the root, and its anchor."""
    for link, anchor in re.findall(r"\]\(([^):#]*)#?([^):]*)\)", prose_of(root, path)):
        yield link, os.path.normpath(os.path.join(os.path.dirname(path), link)) if link else path, anchor


def check_pages(root):
    """Links, anchors and paths such as `paxos/scout.c` exist; so do names behind a path in the same list, such as `leader.c`.

    Each page of the manual is in an index, which is a README.md below docs/.
    """
    pages = sources(root, ".md")
    indexes = [path for path in pages if path.startswith("docs/") and path.endswith("/README.md")]
    listed = {"docs/README.md", *(target for index in indexes for _, target, _ in links_of(root, index))}
    for path in pages:
        if indexes and path.startswith("docs/") and path not in listed:
            yield f"{path}: no index of the manual lists this page"
        for link, target, anchor in links_of(root, path):
            if not os.path.exists(os.path.join(root, target)):
                yield f"{path}: the link to {link} leads nowhere"
            elif anchor and target.endswith(".md") and anchor not in anchors_of(root, target):
                yield f"{path}: {target} has no heading for #{anchor}"
        text = prose_of(root, path)
        for folder, first, rest in re.findall(
                r"`([a-z0-9_/]+/)([\w.]+\.(?:c|h|txt|py|proto|tsx?))`((?:,\s+`[\w.]+\.(?:c|h|txt|py)`)*)", text):
            for name in [first, *re.findall(r"`([\w.]+)`", rest)]:
                if not any(os.path.exists(os.path.join(root, place, folder, name)) for place in ("", "include", "src")):
                    yield f"{path}: {folder}{name} does not exist"


def check_events(root):
    """The manual's list of events has each one that a source logs by its name. `config_*` there stands for a family."""
    listed = re.findall(r"`([a-z_]+\*?)`", read(root, EVENTS_PAGE))
    for path in sources(root, ".c"):
        text = read(root, path) if path.startswith("src/") else ""
        for match in re.finditer(r'\blog_(?:info|warn|error)\(\s*[^,()]+,\s*"(\w+)"', text):
            if not any(fnmatch.fnmatch(match[1], name) for name in listed):
                yield f"{path}:{line_of(text, match.start())}: {EVENTS_PAGE} does not list the event {match[1]}"


def check_findings(root):
    """Each kind of finding that `decree diagnose` can print has a row with a remedy, and no row has another kind."""
    rows = re.findall(r"^\|[^|\n]+\|([^|\n]+)\|[^|\n]+\|$", read(root, FINDINGS_PAGE), re.MULTILINE)
    listed = set(re.findall(r"`(\w+)`", " ".join(rows)))
    kinds = {kind: path for path in sources(root, ".c") if path.startswith("src/features/insight/")
             for kind in reference.finding_kinds(read(root, path))}
    for kind in sorted(kinds.keys() - listed):
        yield f"{kinds[kind]}: {FINDINGS_PAGE} has no remedy for the finding {kind}"
    for kind in sorted(listed - kinds.keys()):
        yield f"{FINDINGS_PAGE}: no source has the finding {kind}"


def check_errors(root):
    """A server still says all words by which the client recognizes an error."""
    server = "".join(re.sub(r"/\*.*?\*/", "", read(root, path), flags=re.DOTALL) for path in sources(root, ".c", ".h")
                     if not path.startswith(("src/client/", "src/cmd/", "src/sim/")) and path.startswith("src/"))
    for path, pattern in SOUGHT_WORDS.items():
        tables = re.findall(pattern, read(root, path), re.DOTALL)
        if not tables:
            yield f"{path}: the tables of SOUGHT_WORDS are missing"
        for table in tables:
            for words in re.findall(r'\{"([^"]*)",' if "_hints[]" in table else r'"([^"]*)"', table):
                if words not in server:
                    yield f'{path}: no server says "{words}"'


def check_tables(root, option=""):
    """The pages of flags and metrics have the tables that the sources give, after their introductions. --write renews them."""
    web = "".join(read(root, path) for path in sources(root, ".c") if path.startswith(("src/server/web/", "src/api/admin/metrics")))
    flags = reference.flag_tables(read(root, "src/etcd/setting_table.h"), read(root, "src/cmd/serve/flag_rows.c"))
    metrics = reference.metric_tables(web)
    for name in sorted(set(re.findall(r'"((?:decree|etcd|grpc_server|process)_\w*[a-z])"', web))):
        if f"`{name}`" not in metrics:
            yield f"tests/tidy/reference.py finds no type and description for the metric {name}"
    for page, tables in ((FLAGS_PAGE, flags), (METRICS_PAGE, metrics)):
        text = read(root, page)
        wanted = text.partition(tables[:tables.index("\n") + 1])[0] + tables
        if option == "--write":
            with open(os.path.join(root, page), "w", encoding="utf-8") as file:
                file.write(wanted)
        elif text != wanted:
            yield f"{page} differs from the sources; run: python3 tests/tidy/tidy.py tables . --write"


def nm(arguments):
    return subprocess.run(["nm"] + arguments, check=True, capture_output=True, text=True).stdout


def check_symbols(root, *libraries):
    """The pure libraries ask the system for nothing but memory, and keep nothing between calls."""
    if not libraries:
        yield "no library was given"
    defined = set()
    for library in libraries:
        defined.update(re.findall(r"^\S+ [A-TV-Z] (\S+)$", nm(["--defined-only", library]), re.MULTILINE))
    for library in libraries:
        sanitized = "san_" in nm([library])
        for name in re.findall(r"^\s+[Uw] (\S+)$", nm(["--undefined-only", library]), re.MULTILINE):
            if name not in defined and not PURE_SYMBOLS.match(name):
                yield f"{os.path.basename(library)}: wants {name}, which is not on the list of a pure library"
        table = subprocess.run(["objdump", "-t", library], check=True, capture_output=True, text=True).stdout
        for section, name in re.findall(r"^\S+ .{7} (\.(?:data|bss)\S*)\t\S+\s+(?:\.hidden )?(\S+)$", table, re.MULTILINE):
            if not sanitized and not section.startswith(".data.rel.ro") and not name.startswith("."):
                yield f"{os.path.basename(library)}: {name} is a variable that lives between calls"


def check_calls(root, *libraries):
    """The files of a library call each other as a tree, without a circle. A file without code is a table, and calls nothing."""
    for library in libraries:
        symbols = re.findall(r"([^:/\s]+)\.o:\s*[0-9a-f]*\s+(\w) (\S+)$", nm(["-A", library]), re.MULTILINE)
        owner = {name: file for file, kind, name in symbols if kind in "TDRB"}
        with_code = {file for file, kind, name in symbols if kind in "Tt" and not name.startswith(("_", "asan."))}
        graph = {}
        for file, kind, name in symbols:
            if kind == "U" and file in with_code and owner.get(name, file) != file:
                graph.setdefault(file, set()).add(owner[name])
        circle = find_circle(graph)
        if circle:
            yield f"{os.path.basename(library)}: files call each other in a circle: " + " -> ".join(circle)


def check_exports(root, shared, archive):
    """The library's users see decree_ and nothing else."""
    for library, arguments in ((shared, ["-D"]), (archive, ["-g"])):
        names = re.findall(r"^\S+ [B-TV-Z] (\S+)$", nm(arguments + ["--defined-only", library]), re.MULTILINE)
        if not names:
            yield f"{library}: exports nothing"
        for name in names:
            if not name.startswith("decree_"):
                yield f"{library}: exports {name}"


def check_wording(root, option=""):
    """What users read has no more phrases to stumble over than wording.txt records, and none in files that it does not name.

    --all names all of them. --lower writes smaller numbers to wording.txt where files have improved; it never raises one.
    """
    record = os.path.join(root, WORDING_RECORD)
    allowed = {}
    if os.path.exists(record):
        allowed = {name: int(count) for count, name in map(str.split, read(root, WORDING_RECORD).splitlines())}
    counts = {}
    for path in tree(root):
        name = os.path.basename(path)  # a file may move to another folder
        found = list(wording.phrases(path, read(root, path)))
        counts[name] = counts.get(name, 0) + len(found)
        if found and (option == "--all" or counts[name] > allowed.get(name, 0)):
            yield from (f"{path}:{phrase.line}: '{phrase.words}': {phrase.plain}" for phrase in found)
            yield f"{path}: {len(found)} such phrases; {WORDING_RECORD} allows {allowed.get(name, 0)}"
    if option == "--lower":
        with open(record, "w", encoding="utf-8") as file:
            file.writelines(f"{min(count, counts[name])} {name}\n" for name, count in sorted(allowed.items())
                            if counts.get(name, 0) > 0)


def check_format(root):
    result = subprocess.run(["clang-format-22", "--dry-run", "--Werror"] + sources(root, ".c", ".h"), cwd=root,
                            capture_output=True, text=True)
    for line in result.stderr.splitlines():
        match = re.match(r"(\S+?):(\d+):\d+: error", line)
        if match:
            yield f"{match.group(1)}:{match.group(2)}: not as scripts/format would lay it out"


CHECKS = {name[len("check_"):]: function for name, function in list(globals().items()) if name.startswith("check_")}


def main(arguments):
    if len(arguments) < 2 or arguments[0] not in CHECKS:
        print(f"usage: tidy.py {'|'.join(CHECKS)} ROOT [LIBRARY...]", file=sys.stderr)
        return 64
    offences = list(CHECKS[arguments[0]](*arguments[1:]))
    for offence in offences:
        print(offence)
    return 1 if offences else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
