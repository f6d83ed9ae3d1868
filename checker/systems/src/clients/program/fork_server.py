"""Executes the first imports of a Python client once, and forks it for each instance.

Arguments: the script of the client, and its own arguments. Each line of the input asks for an instance, and
is answered with its process id. If a fork would differ from a new process, this program ends instead.
"""

import ast
import importlib.machinery
import json
import os
import runpy
import sys
from typing import Any

# The variables whose values differ among the instances.
OF_INSTANCE = ("NODE", "OPERATION_TIMEOUT", "ANTITHESIS_SDK_LOCAL_OUTPUT", "ANTITHESIS_OUTPUT_DIR")


def first_imports(script: str) -> list[ast.stmt]:
    """The statements before the first one that is not the import of an installed module."""
    with open(script, "rb") as file:
        module = ast.parse(file.read(), script)
    imports: list[ast.stmt] = []
    for statement in module.body[0 if ast.get_docstring(module) is None else 1 :]:
        if isinstance(statement, ast.Import):
            names = [alias.name for alias in statement.names]
        elif isinstance(statement, ast.ImportFrom) and statement.module and not statement.level:
            names = [statement.module]
        else:
            break
        if any(importlib.machinery.PathFinder.find_spec(name.split(".")[0], sys.path[:1]) for name in names):
            break
        imports.append(statement)
    return imports


def resources() -> tuple[list[str], list[str]]:
    """The threads and the open files of this process."""
    return sorted(os.listdir("/proc/self/task")), sorted(os.listdir("/proc/self/fd"))


def preload(script: str) -> bool:
    """Returns whether the imports have left nothing that belongs to one instance."""
    read = set()
    environment: Any = type(os.environ)
    get_variable = environment.__getitem__

    def note_variable(variables: object, name: str) -> Any:
        read.add(os.fsdecode(name))
        return get_variable(variables, name)

    # What the imports print is not a reply.
    replies = os.dup(1)
    os.dup2(2, 1)
    before = resources()
    environment.__getitem__ = note_variable
    exec(compile(ast.Module(first_imports(script), []), script, "exec"), {})  # noqa: S102 - the client's own code.
    environment.__getitem__ = get_variable
    sys.stdout.flush()
    is_shareable = resources() == before and read.isdisjoint(OF_INSTANCE)
    os.dup2(replies, 1)
    os.close(replies)
    return is_shareable


def become_instance(request: dict[str, Any]) -> None:
    """Returns in a new process, which the checker adopts when the calling one ends."""
    replies = os.dup(1)
    for target, flags in enumerate([os.O_RDONLY, os.O_WRONLY, os.O_WRONLY | os.O_APPEND]):
        opened = os.open(request["files"][target], flags)
        os.dup2(opened, target)
        os.close(opened)
    os.environ.update(request["variables"])
    pid = os.fork()
    if pid != 0:
        os.setpgid(pid, pid)
        os.write(replies, b"%d" % pid)
        os._exit(0)
    os.close(replies)


def serve() -> bool:
    """Returns true in an instance, and false at the end of the input."""
    while line := os.read(0, 1 << 16):
        child = os.fork()
        if child == 0:
            become_instance(json.loads(line))
            return True
        os.waitpid(child, 0)
        os.write(1, b"\n")
    return False


sys.argv.pop(0)
sys.path[0] = os.path.dirname(os.path.realpath(sys.argv[0]))
if preload(sys.argv[0]) and serve():
    runpy.run_path(os.path.abspath(sys.argv[0]), run_name="__main__")
