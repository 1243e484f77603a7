#!/usr/bin/env python3
"""Compares a server's responses with those recorded from etcd. See README.md."""
import argparse
import sys
from contextlib import nullcontext
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "cluster"))
from case_runner import CaseRunner
from case_server import CaseServer
from corpus import CaseError, Json, load_topic, save_topic

REPORT_LINES = 10


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--server", required=True, metavar="PROGRAM", help="conclave or etcd")
    parser.add_argument("--cases", type=Path, default=Path(__file__).parent / "cases", metavar="DIRECTORY")
    parser.add_argument("--only", default="", metavar="TEXT", help="run the cases whose TOPIC/NAME contains TEXT")
    mode = parser.add_mutually_exclusive_group()
    mode.add_argument("--grpc", action="store_true", help="use gRPC instead of the JSON gateway")
    mode.add_argument("--record", action="store_true", help="replace the expectations with this server's responses")
    parser.add_argument("topics", nargs="+", metavar="TOPIC")
    return parser.parse_args()


def select(topics: dict[str, list[Json]], only: str) -> list[tuple[str, Json]]:
    named = [(f"{topic}/{case['name']}", case) for topic, cases in topics.items() for case in cases]
    selected = [(name, case) for name, case in named if only in name]
    if not selected:
        raise CaseError("no case matches the selection")
    return selected


def main() -> int:
    args = parse_arguments()
    topics = {topic: load_topic(args.cases, topic) for topic in args.topics}
    selected = select(topics, args.only)
    runner: type[CaseRunner] = CaseRunner
    if args.grpc:
        from grpc_runner import GrpcRunner  # only this mode needs grpcio, protobuf and protoc
        runner = GrpcRunner
    failed = 0
    with CaseServer(args.server) as shared:
        for name, case in selected:
            with CaseServer(args.server, case.get("flags", ())) if case.get("fresh") else nullcontext(shared) as server:
                if report := runner(server).run(case["steps"], args.record):
                    failed += 1
                    print(f"FAIL {name}:", "\n    ".join(report[:REPORT_LINES]) + server.fate(), flush=True)
    if args.record and not failed:
        for topic, cases in topics.items():
            save_topic(args.cases, topic, cases)
    print(f"{len(selected) - failed} passed, {failed} failed")
    return 1 if failed else 0


if __name__ == "__main__":
    try:
        sys.exit(main())
    except CaseError as error:
        sys.exit(f"conformance: {error}")
