"""The model of the service. It is plain Python, and knows nothing of raygo."""

from sklearn.datasets import load_digits
from sklearn.neighbors import KNeighborsClassifier

# A worker imports this once, and keeps the model for all its requests.
model = KNeighborsClassifier(n_neighbors=10).fit(*load_digits(return_X_y=True))


def read(pixels):
    odds = model.predict_proba(pixels.reshape(1, 64))[0]
    return {"digit": odds.argmax(), "confidence": odds.max()}
