# SPDX-License-Identifier: MIT
"""reference.py -- makes the lists of flags and metrics in docs/reference/ from the sources, and finds the kinds of findings.

All functions take the text of C sources. tidy.py compares their results with the pages.
"""
import re

STRINGS = r'(?:"(?:\\.|[^"\\])*"\s*)+'  # string literals that the compiler joins
METRIC_TYPES = "counter|gauge|histogram|summary"
METRIC_FAMILIES = {"decree_": "decree's own", "etcd_": "With etcd's names", "": "Of gRPC and the process"}
FLAG_GROUPS = {"DAILY": "The usual flags", "MEMBER": "This member and its cluster", "CLUSTER": "Settings of the cluster",
               "LOG": "The log", "LATENCY": "Latency", "SECURITY": "TLS and users", "LIMITS": "Limits for clients",
               "FAULTS": "Fault injection", "ETCD": "Further flags of etcd"}


def cell(literals: str) -> str:
    """Returns the text of string literals, in a form that fits into a table."""
    text = re.sub(r"\\(.)", r"\1", "".join(re.findall(r'"((?:\\.|[^"\\])*)"', literals)))
    return re.sub(r"`[^`]*`|[*<]", lambda match: match[0] if match[0][0] == "`" else "\\" + match[0], text).replace("|", "\\|")


def table(title: str, heads: list[str], rows: list[list[str]]) -> str:
    lines = ["| " + " | ".join(row) + " |\n" for row in [heads, *rows]]
    return f"## {title}\n\n" + lines[0] + "|---" * len(heads) + "|\n" + "".join(lines[1:])


def default_of(kind: str, value: str, description: str) -> str:
    """Returns the default as `decree serve --help-all` adds it, which is not at all if the description names one."""
    if value in ("NULL", "0", "false") or "(default" in description:
        return ""
    if shift := re.fullmatch(r"U?INT64_C\((\d+)\) << (\d+)", value):
        value = str(int(shift[1]) << int(shift[2]))
    return " (default " + value.strip('"') + ("ms" if kind == "TIME" else "") + ")"


def flag_tables(setting_table: str, flag_rows: str) -> str:
    groups: dict[str, list[list[str]]] = {name: [] for name in FLAG_GROUPS}
    for row in re.split(r"^    X\(", setting_table.replace("\\\n", "\n"), flags=re.MULTILINE)[1:]:
        fields = {name: cell(value) for name, value in re.findall(rf"\.(\w+) = ({STRINGS})", row)}
        if "help" not in fields:
            continue
        _, kind, value = (part.strip() for part in row.split(",")[:3])
        group = "SECURITY" if "SETTING_GUARDS" in row else [*re.findall(r"GROUP_(\w+)", row), "ETCD"][0]
        word = "=" + fields["word"] if "word" in fields else ""
        description = fields["help"] + default_of(kind, value, fields["help"])
        if "etcd_help" in fields:
            description += f". `--{fields['etcd']}`: {fields['etcd_help']}"
        names = [f"`--{fields[name]}{word}`" if name in fields else "" for name in ("own", "etcd")]
        if "etcd_word" in fields:
            names[1] = f"`--{fields['etcd']}={fields['etcd_word']}`"
        groups[group].append([*names, description])
    heads = ["decree's name", "etcd's name", "meaning"]
    tables = [table(FLAG_GROUPS[name], heads, rows) for name, rows in groups.items() if rows]
    return "\n".join([*tables, *idle_flag_tables(flag_rows)])


def idle_flag_tables(flag_rows: str) -> list[str]:
    text = flag_rows.replace("\\\n", "\n")
    macros = dict(re.findall(rf"#define (\w+)\s+({STRINGS})", text))
    reasons: dict[bool, dict[str, list[str]]] = {False: {}, True: {}}
    for name, reason, rest in re.findall(rf'\{{IDLE\("([\w-]+)",\s*\w+,\s*(\w+|{STRINGS})\)([^}}]*)', text):
        reasons["is_refused" in rest].setdefault(cell(macros.get(reason, reason)), []).append(f"`--{name}`")
    return [table(title, ["flags", "reason"], [[", ".join(names), reason] for reason, names in reasons[is_refused].items()])
            for is_refused, title in ((False, "Flags of etcd without effect"), (True, "Flags of etcd that decree refuses"))]


def metric_tables(sources: str) -> str:
    """A metric is a row of the table in metrics.c, or a name that its type and its description follow.

    The durations in the table of metrics_grpc.c have no type, because all are histograms.
    """
    # The rows of TLS_METRICS lack the prefix of their names.
    text = re.sub(r"#define TLS_METRICS(?:.*\\\n)*.*", lambda rows: rows[0].replace(" X(", " X(decree_tls_"), sources)
    text = text.replace("\\\n", "\n")
    # If a constant holds the metric's name, take the type and the description from the constant's first use.
    text = re.sub(rf'const char (\w+)\[\] = ("\w+");(?=.*?\b\1,\s*("\w+",\s*{STRINGS}))', r"\2, \3;", text, flags=re.DOTALL)
    found = re.findall(rf'\bX\((\w+),\s*({METRIC_TYPES}),[^"]*({STRINGS})', text)
    found += re.findall(rf'"(\w+)",\s*"({METRIC_TYPES})",\s*({STRINGS})', text)
    found += [(name, "histogram", words) for name, words in re.findall(rf'"(\w+_duration_seconds)",\s*({STRINGS})\}}', text)]
    families: dict[str, list[list[str]]] = {prefix: [] for prefix in METRIC_FAMILIES}
    for name, kind, description in sorted(set(found)):
        families[next(prefix for prefix in families if name.startswith(prefix))].append([f"`{name}`", kind, cell(description)])
    return "\n".join(table(METRIC_FAMILIES[prefix], ["name", "type", "meaning"], rows) for prefix, rows in families.items())


def finding_kinds(source: str) -> set[str]:
    """Returns the kinds of findings in the sources. The kind is the first field of struct finding, struct contrast and struct
    judgement_finding."""
    return set(re.findall(r'struct (?:finding|judgement_finding|contrast)(?:\)| \w+ = )\{\s*(?:\.kind = )?"(\w+)"', source))
