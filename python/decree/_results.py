# SPDX-License-Identifier: MIT
"""The outcome of a method: its result and its exception, of which one is None.

Its bytes are the pickle (_values.py) of (result, None), or of (None, (classes, args, attributes)). classes has the module and the
name of the exception's class and of its bases.
"""
import contextlib
import sys
from typing import Any

from ._errors import Error
from ._objects import Objects
from ._values import Codec


def outcome_of(objects: Objects, name: str, arguments: Any) -> tuple[Any, Exception | None]:
    """Runs a method with the arguments of a Call. The outcome shares nothing with the state."""
    codec = objects.codec
    try:
        result = objects.run(name, *(codec.load(arguments) if type(arguments) is bytes else (arguments, {})))
    except MemoryError:
        raise
    except Exception as error:
        for key, value in {"args": error.args, **vars(error)}.items():
            with contextlib.suppress(TypeError, ValueError, AttributeError):
                object.__setattr__(error, key, codec.copy(value))
        return None, RuntimeError("the method raised StopIteration") if isinstance(error, StopIteration) else error
    try:
        return codec.copy(result), None
    except (TypeError, ValueError) as error:
        raise TypeError(f"{name} is taken back, because its result cannot be returned: {error}") from None


def dump_outcome(codec: Codec, result: object, error: BaseException | None) -> bytes:
    if error is None:
        return codec.dump((result, None))
    kinds = [(kind.__module__, kind.__qualname__) for kind in type(error).__mro__]
    return codec.try_dump((None, (kinds, error.args, vars(error)))) or codec.dump((None, (kinds, (str(error),), {})))


def load_outcome(codec: Codec, data: bytes) -> tuple[Any, Exception | None]:
    """If this process has not loaded the class of an exception, the nearest base class is used."""
    result, raised = codec.load(data)
    if raised is None:
        return result, None
    kinds, arguments, attributes = raised
    for module, name in kinds:
        kind: Any = sys.modules.get(module)
        for part in name.split("."):
            kind = getattr(kind, part, None)
        if isinstance(kind, type) and issubclass(kind, Exception):
            error = kind.__new__(kind, *arguments)
            error.args = arguments
            vars(error).update(attributes)
            return None, error
    return None, Error(*arguments)
