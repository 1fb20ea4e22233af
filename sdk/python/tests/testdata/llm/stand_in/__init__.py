"""A plugin of vLLM that stands in for GPUs and a model. vLLM finds it by the .dist-info folder beside it."""


def platform() -> str:
    return "stand_in.device.NoDevice"
