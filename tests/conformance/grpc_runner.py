"""Runs a case over gRPC, comparing each response in the form that the JSON gateway would give it."""
from pathlib import Path

from case_runner import CaseRunner
from corpus import CaseError, Json
from grpc_target import GatewayOnly, GrpcTarget, Methods

METHODS = Methods("protoc", Path(__file__).resolve().parents[2])


def expects_json_parser_error(step: Json) -> bool:
    """These are the only errors whose text is not recorded."""
    response = step.get("expect", {}).get("json")
    return isinstance(response, dict) and response.get("message") == "<any>"


class GrpcRunner(CaseRunner):
    def connect(self) -> GrpcTarget:
        return GrpcTarget(self.server.port, METHODS)

    def perform(self, step: Json) -> Json | None:
        if step.get("gateway_only"):
            return None
        try:
            if "check_headers" in step or expects_json_parser_error(step):
                raise GatewayOnly("the step checks HTTP headers or a JSON parser error")
            return super().perform(step)
        except GatewayOnly as error:
            if "open" in step or step["expect"]["status"] < 300:
                raise CaseError(f"no gRPC equivalent, and the step is not marked gateway_only: {error}") from error
            return None  # the gateway rejects this request, so later steps do not depend on it
