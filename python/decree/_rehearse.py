# SPDX-License-Identifier: MIT
"""Tries a change of a replicated class before it is deployed."""
import functools
from collections.abc import Iterable
from typing import Any, TypeVar

from ._errors import VersionError
from ._objects import Objects
from ._results import outcome_of
from ._values import Codec

T = TypeVar("T")


def rehearse(old: object, new: T, calls: Iterable[tuple[Any, ...]], *, types: Iterable[type] = (),
             old_types: Iterable[type] | None = None, rollback: bool = True) -> T:
    """Plays a deploy from one object to another, and returns the new one with the final state.

    calls       tuples of a method's name and its arguments. They run on the old object, then on both in turn, and then on the new
                one. A class skips the methods that it lacks. Their exceptions are raised
    types       those of the new program, and of the old one unless old_types is given. The arguments may have both
    rollback    False leaves out the turns, for a change after which the old class refuses calls

    Raises VersionError if one class cannot load what the other has saved, or would lose a field of it.
    """
    calls, types = list(calls), tuple(types)
    before, after = Objects(old, Codec(types if old_types is None else old_types)), Objects(new, Codec(types))
    arguments_codec, image = Codec(types), before.first_image
    arguments_codec.names |= before.codec.names
    arguments_codec.makers |= before.codec.makers
    for members in [before], [after, before] * rollback, [after]:
        for name, *arguments in calls:
            if name not in before.methods | after.methods:
                raise TypeError(f"neither class has the public method {name}")
            for objects in members:
                error: Exception | None = None
                run = functools.partial(outcome_of, objects, name, arguments_codec.dump((arguments, {})))
                try:
                    objects.open(image)
                    if name in objects.methods:
                        [(_, error)], image = objects.write(image, name, run)
                except VersionError as refusal:
                    if objects is not before:
                        raise
                    raise VersionError("the old class cannot go on after the new one, so a rollback would fail. Give "
                                       f"rollback=False to accept that. The old class says: {refusal}") from None
                if error is not None:
                    raise error
    after.open(image)
    return new
