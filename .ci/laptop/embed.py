"""Embeds sentences with a pool of actors, and writes embeddings.parquet.

With a folder as its argument it stops half way: it adds its host to the file "halfway" there, and waits until the
file "hold" is gone.
"""

import itertools
import socket
import sys
import time
from pathlib import Path

import numpy as np
import pyarrow as pa
import pyarrow.parquet as pq
import ray
from ray.util import ActorPool

MODEL = Path(__file__).parent / "model"
BATCH = 50


@ray.remote(num_cpus=1)
class Embedder:
    def __init__(self) -> None:
        import onnxruntime
        from tokenizers import Tokenizer

        options = onnxruntime.SessionOptions()
        options.intra_op_num_threads = 1
        self.model = onnxruntime.InferenceSession(MODEL / "onnx/model_quantized.onnx", options)
        self.tokenizer = Tokenizer.from_file(str(MODEL / "tokenizer.json"))
        self.tokenizer.enable_padding()

    def embed(self, sentences: list[str]) -> np.ndarray:
        encoded = self.tokenizer.encode_batch(sentences)
        ids, mask = np.array([e.ids for e in encoded]), np.array([e.attention_mask for e in encoded])
        (tokens,) = self.model.run(None, {"input_ids": ids, "attention_mask": mask, "token_type_ids": 0 * ids})
        sums = (tokens * mask[..., None]).sum(axis=1)
        return (sums / np.linalg.norm(sums, axis=1, keepdims=True)).astype(np.float32)


def pause(folder: Path) -> None:
    with open(folder / "halfway", "a") as file:
        print(socket.gethostname(), file=file)
    while (folder / "hold").exists():
        time.sleep(0.1)


def main() -> None:
    people = "baker pilot farmer nurse judge sailor poet miner clerk tailor".split()
    verbs = "buys sells paints finds loses counts carries mends hides draws".split()
    things = "boats chairs apples lamps books".split()
    sentences = ["The {} {} {} {}.".format(*words) for words in itertools.product(people, verbs, range(2, 8), things)]
    batches = [sentences[start : start + BATCH] for start in range(0, len(sentences), BATCH)]

    ray.init()
    pool = ActorPool([Embedder.remote() for _ in range(2)])
    parts = []
    for part in pool.map(lambda actor, batch: actor.embed.remote(batch), batches):
        parts.append(part)
        if len(parts) == len(batches) // 2 and sys.argv[1:]:
            pause(Path(sys.argv[1]))
    pq.write_table(pa.table({"sentence": sentences, "embedding": list(np.concatenate(parts))}), "embeddings.parquet")
    print("embedded", len(sentences))


if __name__ == "__main__":
    main()
