"""Find files with the same content: python duplicates.py FOLDER.

A generator task lists files while other tasks hash them. Only a bounded number of calls is in
flight, however large the folder. On a cluster the folder must be on a shared file system.
"""

import hashlib
import sys
from collections import defaultdict
from collections.abc import Iterator
from pathlib import Path

import raygo
from raygo.util import map_unordered


@raygo.remote(num_cpus=0)
def files(folder: Path) -> Iterator[Path]:
    """Pauses when it is too far ahead of its reader."""
    yield from (path for path in folder.rglob("*") if path.is_file())


@raygo.remote(retry_exceptions=[OSError], max_retries=2)
def digest(path: Path) -> tuple[str, Path]:
    """Is tried again if the file system fails."""
    sha = hashlib.sha256()
    with path.open("rb") as file:
        while block := file.read(1 << 20):
            sha.update(block)
    return sha.hexdigest(), path


folder = Path(sys.argv[1] if len(sys.argv) > 1 else ".").resolve()
by_content = defaultdict(list)
for content, path in map_unordered(digest, files.remote(folder)):
    by_content[content].append(str(path.relative_to(folder)))
for names in sorted(sorted(names) for names in by_content.values() if len(names) > 1):
    print(" = ".join(names))
