"""Embed the paragraphs of a folder's texts, and search them: python main.py FOLDER QUESTION.

It needs `pip install sentence-transformers`. Each machine loads the model once, however many workers it has.
"""

import sys
from pathlib import Path

import numpy as np

import raygo

BATCH = 32  # paragraphs of one task


@raygo.remote
def embed(texts: list[str]) -> np.ndarray:
    """Return a unit vector for each text."""
    import encoder  # here, so that the driver does not load the model

    return encoder.MODEL.encode(texts, normalize_embeddings=True)


def main(folder: Path, question: str) -> None:
    """Print the three paragraphs that are nearest to the question."""
    files = sorted([*folder.rglob("*.txt"), *folder.rglob("*.md")])
    found = [(file, text) for file in files for text in file.read_text(errors="replace").split("\n\n") if text.strip()]
    if not found:
        sys.exit(f"{folder} has no text in .txt or .md files")
    raygo.init(runtime_env={"shared_modules": ["encoder"]})
    texts = [question, *(text for _, text in found)]
    batches = [embed.remote(texts[start : start + BATCH]) for start in range(0, len(texts), BATCH)]
    vectors = np.concatenate(raygo.get(batches))
    scores = vectors[1:] @ vectors[0]
    for index in np.argsort(-scores)[:3]:
        file, text = found[index]
        print(f"{scores[index]:.2f} {file.relative_to(folder)}: {' '.join(text.split())[:80]}")


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    main(Path(sys.argv[1]), sys.argv[2])
