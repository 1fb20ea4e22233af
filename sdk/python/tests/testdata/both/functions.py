"""What main.go calls."""

import raygo


def shift(array):
    return array + 0.5


@raygo.remote
def back(box):
    return raygo.get(raygo.go("main.Grow").remote(box, 2))


def words(text):
    yield from text.split()


def sample_version():
    import sample

    return sample.version
