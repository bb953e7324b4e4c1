# SPDX-License-Identifier: MIT
"""test_abi.py -- the C compiler compares the package's structs, constants and prototypes with the headers."""
import ctypes
import os
import pathlib
import re
import shlex
import subprocess

import decree
from bed import SOURCE
from decree import _abi, _errors

ENUMS = {"ROLE": decree.Role, "PROGRESS": decree.Progress, "FATE": decree.Fate, "SIM": decree.Faults, "SIM_TRACE": decree.Trace}
SCALARS = {"?": "bool", "c": "char", "i": "int", "I": "unsigned", "L": "unsigned long", "Q": "unsigned long long"}
HEADERS = "".join(f"#include <decree/{name}.h>\n" for name in ("broadcast", "log", "machine", "sim"))


def compile_c(text, *flags):
    return subprocess.run([*shlex.split(os.environ["CC"]), "-std=c11", "-I", f"{SOURCE}/include", *flags, "-x", "c", "-"],
                          input=HEADERS + text, text=True, capture_output=True)


def same_type(in_c, kind):
    """Yields conditions in C that hold if the C type `in_c` matches the ctypes type `kind`. A pointer to void matches any
    pointer."""
    if kind is None:
        yield f"__builtin_types_compatible_p({in_c}, void)"
    elif issubclass(kind, ctypes.Structure):
        yield f"__builtin_types_compatible_p({in_c}, struct {kind.__name__})"
    elif issubclass(kind, (ctypes.Array, ctypes._Pointer)):
        yield f"sizeof({in_c}) == {ctypes.sizeof(kind)}"
        yield from same_type(f"__typeof__(**({in_c} *)0)", kind._type_)
    elif getattr(kind, "_type_", None) in SCALARS:
        yield f"__builtin_types_compatible_p({in_c}, {SCALARS[kind._type_]})"
    else:
        yield f"__builtin_classify_type(*({in_c} *)0) == __builtin_classify_type((void *)0)"


def same_prototype(declarations, name, result, arguments):
    in_c, parameters = re.search(rf"^ *(?:typedef )?(\w[\w ]* \**){re.escape(name)}\((.*?)\)", declarations, re.M | re.S).groups()
    yield from same_type(in_c, result)
    for parameter, kind in zip(parameters.removesuffix(", ...").split(","), arguments, strict=True):
        yield from same_type(re.sub(r"\w+$", "", parameter.strip()), kind)


def same_struct(declarations, name, struct):
    body = re.search(rf"struct {name} {{(.*?)}};", declarations, re.S)[1]
    assert len(re.findall("[,;]", re.sub(r"\([^)]*\)", "", body))) == len(struct._fields_), name
    yield f"sizeof(struct {name}) == {ctypes.sizeof(struct)}"
    for field, kind in struct._fields_:
        yield f"offsetof(struct {name}, {field}) == {getattr(struct, field).offset}"
        yield from same_type(f"__typeof__(((struct {name} *)0)->{field})", kind)
        if issubclass(kind, ctypes._CFuncPtr):
            typedef = re.search(rf"(\w+) \*{field};", body)
            place = (declarations, typedef[1]) if typedef else (body, f"(*{field})")
            yield from same_prototype(*place, kind._restype_, kind._argtypes_)


def conditions(declarations):
    for name, value in vars(_abi).items():
        if name.startswith("DECREE_"):
            yield f"{name} == {value}ull"
        elif name.startswith("decree_") and issubclass(value, ctypes.Structure):
            yield from same_struct(declarations, name, value)
        elif name.startswith("decree_"):
            yield from same_prototype(declarations, name, value._restype_, value._argtypes_)
    for symbol, (result, *arguments) in _abi.FUNCTIONS.items():
        name = re.sub(r"_v\d+$", "", symbol)
        assert re.findall(rf'"({name}_v\d+)"', declarations) == ([symbol] if name != symbol else [])
        yield from same_prototype(declarations, name, result, arguments)
    for prefix, kind in ENUMS.items():
        body = re.search(rf"{{(\s*DECREE_{prefix}_{list(kind)[0].name}\b.*?)}}", declarations, re.S)[1]
        yield from (f"DECREE_{prefix}_{name} == {kind[name].value}" for name in re.findall(rf"DECREE_{prefix}_(\w+)", body))


def test_structs_constants_and_prototypes():
    found = list(conditions(compile_c("", "-E", "-P").stdout))
    compiled = compile_c("".join(f'_Static_assert({each}, "{each}");\n' for each in [*found, "1 == 2"]), "-fsyntax-only")
    errors = [line for line in compiled.stderr.splitlines() if "error:" in line]
    assert len(found) > 500 and len(errors) == 1 and "1 == 2" in errors[0], errors


def test_each_error_has_its_exception():
    in_c = re.findall(r"DECREE_(\w+) = \((-\d+)\)", compile_c("", "-E", "-P").stdout)
    spelt_out = {"IO": "InputOutput", "NOMEM": "NoMemory"}
    assert _errors.BY_CODE == {int(code): getattr(decree, spelt_out.get(name, name.title().replace("_", "")) + "Error")
                               for name, code in in_c}


def test_the_version_is_that_of_the_project():
    assert f"  version: '{decree.__version__}'," in pathlib.Path(SOURCE, "meson.build").read_text()
