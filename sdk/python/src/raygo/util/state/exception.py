"""The errors of `raygo.util.state`."""


class RayStateApiException(Exception):
    """The answer would be incomplete."""


class ServerUnavailable(RayStateApiException, ConnectionError):
    """No peer answers."""


class DataSourceUnavailable(RayStateApiException):
    """A living peer did not answer."""
