# SPDX-License-Identifier: MIT
"""test_txn_text.py -- random transactions, in random spellings, do what a dictionary does."""
import operator
import random

import pytest

from client_commands import Commands

OPERATORS = {"=": operator.eq, "!=": operator.ne, "<": operator.lt, ">": operator.gt}
PIECES = [b"a", b"7", b" ", b"\t", b'"', b"'", b"`", b"\\", b"(", b")", b"#", b"=", b"-", b"\n", b"\0", b"\xff", "é".encode()]


def any_bytes(draw):
    return b"".join(draw.choices(PIECES, k=draw.randrange(4)))


def spell(draw, word, may_be_bare):
    forms = ['"' + "".join(draw.choice([f"\\x{byte:02x}", f"\\{byte:03o}"]) for byte in word) + '"']
    if not any(byte in word for byte in b"\n\0\xff"):
        text = word.decode()
        forms.append('"' + text.replace("\\", "\\\\").replace('"', '\\"') + '"')
        if "'" not in text:
            forms.append(f"'{text}'")
        if may_be_bare and text and text[0] not in "\"'`" and not set(text) & set(" \t"):
            forms.append(text)
    return draw.choice(forms)


def any_compare(draw, keys, store):
    """Returns its line, and whether it holds."""
    def blank():
        return draw.choice(["", " ", "\t "])

    key, sign = draw.choice(keys), draw.choice(list(OPERATORS))
    value, version = store.get(key, (None, 0))
    if draw.randrange(2):
        other = draw.choice([value or b"", any_bytes(draw)])
        target, holds = draw.choice(["value", "val"]), value is not None and OPERATORS[sign](value, other)
    else:
        number = version + draw.randrange(-1, 2)
        target, holds, other = draw.choice(["version", "ver"]), OPERATORS[sign](version, number), b"%d" % number
    return f"{blank()}{target}({blank()}{spell(draw, key, False)}){blank()}{sign} {spell(draw, other, True)}{blank()}", holds


def any_requests(draw, keys, store):
    """Returns their lines, and the store after them."""
    lines, after = [], dict(store)
    for key in draw.sample(keys, draw.randrange(4)):
        if draw.randrange(4):
            after[key] = (any_bytes(draw), store.get(key, (None, 0))[1] + 1)
            lines.append(f"put -- {spell(draw, key, True)} {spell(draw, after[key][0], True)}")
        else:
            after.pop(key, None)
            lines.append(f"del {spell(draw, key, True)}")
    return lines, after


@pytest.mark.parametrize("seed", [1, 2])
def test_a_txn_does_what_its_text_says(shared_single, seed):
    draw, node, prefix, store = random.Random(seed), shared_single.nodes[0], b"%d/" % seed, {}
    decree = Commands("--endpoints", node.endpoint)
    keys = sorted({prefix + any_bytes(draw) for _ in range(10)})
    for _ in range(40):
        compares = [any_compare(draw, keys, store) for _ in range(draw.randrange(3))]
        (success, if_true), (failure, if_false) = any_requests(draw, keys, store), any_requests(draw, keys, store)
        lines = [*(line for line, _ in compares), "", *success, "", *failure, ""]
        lines.insert(draw.randrange(len(lines)), "# a 'comment")
        end, holds = draw.choice(["\n", "\r\n"]), all(holds for _, holds in compares)
        said = decree("txn", stdin="".join(line + end for line in lines).encode())
        store = if_true if holds else if_false
        assert said.startswith("SUCCESS" if holds else "FAILURE"), lines
        assert {pair.key: (pair.value, pair.version) for pair in node.client.range(prefix, b"%d0" % seed).kvs} == store, lines
