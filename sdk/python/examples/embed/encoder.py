"""Loads the model when it is imported. The first run downloads it."""

from sentence_transformers import SentenceTransformer

MODEL = SentenceTransformer("sentence-transformers/all-MiniLM-L6-v2", device="cpu")
