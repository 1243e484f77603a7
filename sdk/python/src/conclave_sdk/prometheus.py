"""Exports a client's metrics through the package prometheus_client, which must be installed."""
from collections.abc import Iterable

from prometheus_client import Metric, registry
from prometheus_client.parser import text_string_to_metric_families

from .clients import AsyncClient, Client

__all__ = ["Collector"]


class Collector(registry.Collector):
    """Pass it to `prometheus_client.REGISTRY.register`. A registry can hold the collector of one client."""

    def __init__(self, client: Client | AsyncClient) -> None:
        self._client = client

    def collect(self) -> Iterable[Metric]:
        """Returns the current values."""
        return text_string_to_metric_families(self._client.metrics())
