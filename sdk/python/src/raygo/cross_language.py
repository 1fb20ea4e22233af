"""raygo calls Go, with `raygo.go`, and neither Java nor C++."""

import enum

from raygo._calls._notices import refusing

_WHY = "raygo runs Python and Go only. See raygo.go."

java_function = refusing("java_function", _WHY)
java_actor_class = refusing("java_actor_class", _WHY)
cpp_function = refusing("cpp_function", _WHY)


class Language(enum.Enum):
    """The languages that Ray knows."""

    PYTHON = 0
    JAVA = 1
    CPP = 2
