"""python3 -m watershed_processor FILE.py: serves the functions of a file on the socket that WATERSHED_SOCKET names."""

import gc
import hashlib
import importlib.util
import os
import sys
from pathlib import Path
from types import ModuleType

from watershed_processor.folding import folds
from watershed_processor.function import Mistake, functions
from watershed_processor.server import Service, serve


def main() -> None:
    if len(sys.argv) != 2:
        sys.exit("usage: python3 -m watershed_processor FILE.py")
    socket = os.environ.get("WATERSHED_SOCKET")
    if not socket:
        sys.exit("WATERSHED_SOCKET must name a socket to serve on; `watershed run --processor FILE.py` sets it")
    try:
        service = load(Path(sys.argv[1]))
    except Mistake as mistake:
        sys.exit(f"{sys.argv[1]}: {mistake}")
    try:
        serve(service, socket)
    except KeyboardInterrupt:
        sys.exit(130)


def load(file: Path) -> Service:
    """Runs a file and finds the functions in it. Its name without .py is the processor's name."""
    name = file.stem
    if not name.isidentifier() or file.suffix != ".py":
        raise Mistake("the file must be called NAME.py, with a NAME of letters, digits and _: jobs call it so")
    if not file.is_file():
        raise Mistake("no such file")
    file = file.resolve()
    sys.path.insert(0, str(file.parent))
    spec = importlib.util.spec_from_file_location(name, file)
    if spec is None or spec.loader is None:
        raise Mistake("no file that Python can load")
    module = importlib.util.module_from_spec(spec)
    sys.modules[name] = module
    gc.set_threshold(100_000)  # a batch's rows hold no cycles: looking for cycles takes a fifth of the time
    spec.loader.exec_module(module)
    found, folding = functions(vars(module)), folds(vars(module))
    if not found and not folding:
        raise Mistake("no function in it is marked with @processor(version=1) or @fold(version=1)")
    gc.freeze()
    return Service(name, build(file.parent), found, folding)


def build(folder: Path) -> str:
    """Identifies the code: a hash of all loaded modules next to the processor's file."""
    files = {Path(module.__file__) for module in list(sys.modules.values()) if is_beside(module, folder)}  # type: ignore[arg-type]
    digest = hashlib.sha256()
    for file in sorted(files):
        code = file.read_bytes()
        digest.update(f"{file.relative_to(folder)} {len(code)} ".encode() + code)
    return digest.hexdigest()[:12]


def is_beside(module: ModuleType, folder: Path) -> bool:
    file = getattr(module, "__file__", None)
    return file is not None and Path(file).is_relative_to(folder) and "site-packages" not in file


if __name__ == "__main__":
    main()
