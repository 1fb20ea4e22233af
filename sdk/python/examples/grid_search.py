"""scikit-learn's grid search on all CPUs of the cluster. Needs scikit-learn."""

import joblib
from sklearn.datasets import load_digits
from sklearn.model_selection import GridSearchCV
from sklearn.svm import SVC

from raygo.util.joblib import register_ray

register_ray()
search = GridSearchCV(SVC(), {"C": [0.1, 10], "gamma": [0.0001, 0.001]}, cv=3, n_jobs=-1)
with joblib.parallel_config("raygo"):
    search.fit(*load_digits(return_X_y=True))
print(f"{search.best_params_} reads {search.best_score_:.0%} of the digits")
